/** The page: a login, a button, and a list that follows the database. */
import { AccountProvider, useConnection, useLive, useMutation } from "distri/react"
import { useState } from "react"
import { createRoot } from "react-dom/client"
import { Greet, Visits } from "../api.ts"
import { auth, Login, Logout } from "./Login.tsx"

const Greeting = () => {
  const { mutate, error } = useMutation(Greet)
  const [reply, setReply] = useState("")
  return (
    <>
      <button onClick={() => mutate(undefined).then(setReply, () => {})}>Say hello</button>
      <Logout />
      {error ? <p role="alert">{error.message}</p> : <p>{reply}</p>}
    </>
  )
}

const Board = () => {
  const { value = [] } = useLive(Visits)
  return (
    <>
      <h2>Most visits</h2>
      <ol>
        {value.map(({ name, visits }, rank) => (
          <li key={rank}>
            {name}: {visits}
          </li>
        ))}
      </ol>
      <small>{useConnection()}</small>
    </>
  )
}

const App = () => (
  <AccountProvider auth={auth}>
    <h1>my-app</h1>
    {auth.useSession().data ? <Greeting /> : <Login />}
    <Board />
  </AccountProvider>
)

createRoot(document.querySelector("#root")!).render(<App />)
