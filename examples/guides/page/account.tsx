import { createAuthClient } from "better-auth/react"
import { AccountProvider } from "distri/react"
import { useState } from "react"

const auth = createAuthClient()

const Logout = () => {
  const [hasFailed, setFailed] = useState(false)
  const logOut = () =>
    auth.signOut().then(
      ({ error }) => setFailed(error !== null),
      () => setFailed(true)
    )
  return (
    <>
      <button onClick={logOut}>Log out</button>
      {hasFailed && <p role="alert">You are still logged in. Try again.</p>}
    </>
  )
}

export const App = () => (
  <AccountProvider auth={auth} login={<Login />}>
    <Logout />
  </AccountProvider>
)

const Login = () => (
  <button onClick={() => auth.signIn.social({ provider: "github" })}>Log in</button>
)
