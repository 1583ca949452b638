/** What better-auth does for the page. */
import { apiKeyClient } from "@better-auth/api-key/client"
import { createAuthClient } from "better-auth/react"
import type { AccountProviderProps } from "distri/react"
import { Form } from "./controls.tsx"

const auth = createAuthClient({ plugins: [apiKeyClient()], fetchOptions: { throw: true } })

type Fields<Name extends string> = Record<Name, string>

/** The link that resets a password leads here, with a token. */
const token = new URLSearchParams(location.search).get("token") ?? ""

const mailed = () => "Please open the link in your mail."

const signUp = (user: Fields<"name" | "email" | "password">) => auth.signUp.email(user).then(mailed)

const forgot = ({ email }: Fields<"email">) =>
  auth.requestPasswordReset({ email, redirectTo: "/" }).then(mailed)

const reset = ({ password }: Fields<"password">) =>
  auth.resetPassword({ token, newPassword: password }).then(() => location.replace("/"))

const change = async (form: Fields<"password" | "new password">) => {
  await auth.changePassword({
    currentPassword: form.password,
    newPassword: form["new password"],
    revokeOtherSessions: true
  })
}

const createKey = async ({ name }: Fields<"name">) => {
  const { key } = await auth.apiKey.create({ name })
  return key
}

const revokeKeys = async ({ name }: Fields<"name">) => {
  const { apiKeys } = await auth.apiKey.list()
  const keys = apiKeys.filter((key) => key.name === name)
  for (const { id } of keys) await auth.apiKey.delete({ keyId: id })
  return `${keys.length} revoked`
}

const login = (
  <section id="door">
    <h1>Help desk</h1>
    {token && <Form label="Set password" ask={["password"]} run={reset} />}
    {!token && <Form label="Log in" ask={["email", "password"]} run={auth.signIn.email} />}
    <Form label="Single sign-on" run={() => auth.signIn.social({ provider: "sso" })} />
    <details>
      <summary>No account, or no password?</summary>
      <Form label="Sign up" ask={["name", "email", "password"]} run={signUp} />
      <Form label="Reset password" ask={["email"]} run={forgot} />
    </details>
  </section>
)

export const accounts: AccountProviderProps = { auth, login }

export const Account = () => (
  <details>
    <summary>{auth.useSession().data?.user.email}</summary>
    <Form label="Log out" run={() => auth.signOut()} />
    <Form label="Change password" ask={["password", "new password"]} run={change} />
    <Form label="Create API key" ask={["name"]} run={createKey} />
    <Form label="Revoke API key" ask={["name"]} run={revokeKeys} />
  </details>
)
