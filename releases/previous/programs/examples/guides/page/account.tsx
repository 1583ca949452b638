import { createAuthClient } from "better-auth/react"
import { AccountProvider } from "distri/react"

const auth = createAuthClient()

export const App = () => (
  <AccountProvider auth={auth} login={<Login />}>
    <button onClick={() => auth.signOut()}>Log out</button>
  </AccountProvider>
)

const Login = () => (
  <button onClick={() => auth.signIn.social({ provider: "github" })}>Log in</button>
)
