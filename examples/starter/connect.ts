/** Gives a script a `Client` for the gateway of `npm run dev`, with an account of its own. */
import { createAuthClient } from "better-auth/client"
import * as GatewayClient from "distri/gateway/GatewayClient"

export const connectAs = async (name: string, url = "http://127.0.0.1:8080") => {
  const auth = createAuthClient({ baseURL: url, fetchOptions: { headers: { origin: url } } })
  const account = { name, email: `${name}@example.test`, password: "only for development" }
  await auth.signUp.email(account).catch((cause) => {
    throw new Error(`${url} does not answer; start "npm run dev" first`, { cause })
  })
  let token = ""
  await auth.signIn.email(account, {
    throw: true,
    onSuccess: ({ response }) => void (token = response.headers.get("set-auth-token")!)
  })
  return GatewayClient.layer({ url, token })
}
