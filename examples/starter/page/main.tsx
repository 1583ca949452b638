/** The page: a login, a button, and a list that follows the database. */
import { DistriProvider, useConnection, useLive, useMutation } from "distri/react"
import { useState } from "react"
import { createRoot } from "react-dom/client"
import { Greet, Login, Visits } from "../api.ts"

type Props = { readonly setToken: (token: string) => void }

const LoginForm = ({ setToken }: Props) => {
  const { mutate, pending, error } = useMutation(Login)
  const [name, setName] = useState("")
  const [password, setPassword] = useState("")
  return (
    <form action={() => mutate({ name, password }).then(setToken, () => {})}>
      <input
        placeholder="name"
        required
        maxLength={40}
        value={name}
        onChange={({ target }) => setName(target.value)}
      />
      <input
        placeholder="password"
        type="password"
        autoComplete="current-password"
        required
        minLength={8}
        value={password}
        onChange={({ target }) => setPassword(target.value)}
      />
      <button disabled={pending}>Log in</button>
      <p role="alert">{error?._tag === "WrongPassword" ? "Wrong password." : error?.message}</p>
    </form>
  )
}

const Greeting = ({ setToken }: Props) => {
  const { mutate, error } = useMutation(Greet)
  const [reply, setReply] = useState("")
  return (
    <>
      <button onClick={() => mutate(undefined).then(setReply, () => {})}>Say hello</button>
      <button onClick={() => setToken("")}>Log out</button>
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
        {value.map(({ name, visits }) => (
          <li key={name}>
            {name}: {visits}
          </li>
        ))}
      </ol>
      <small>{useConnection()}</small>
    </>
  )
}

const App = () => {
  const [token, showToken] = useState(sessionStorage.getItem("token"))
  const setToken = (next: string) => {
    sessionStorage.setItem("token", next)
    showToken(next)
  }
  return (
    <DistriProvider token={token || undefined}>
      <h1>my-app</h1>
      {token ? <Greeting setToken={setToken} /> : <LoginForm setToken={setToken} />}
      <Board />
    </DistriProvider>
  )
}

createRoot(document.querySelector("#root")!).render(<App />)
