/** Accounts and API keys. `distri dev` prints the mail. To deploy, add the option `mail`, which sends it. */
import { apiKey } from "@better-auth/api-key"
import { genericOAuth } from "better-auth/plugins/generic-oauth"
import { BetterAuth } from "distri/better-auth"
import { Me } from "./api.ts"

const { SSO_URL: discoveryUrl, SSO_ID: clientId = "", SSO_SECRET: clientSecret } = process.env
const sso = { providerId: "sso", clientId, clientSecret, scopes: ["email", "profile"] }
const keys = apiKey({ enableSessionForAPIKeys: true, rateLimit: { enabled: false } })

export const auth = BetterAuth.make(Me, {
  emailAndPassword: { enabled: true, requireEmailVerification: true },
  emailVerification: { autoSignInAfterVerification: true, sendOnSignIn: true },
  plugins: [keys, genericOAuth({ config: discoveryUrl ? [{ ...sso, discoveryUrl }] : [] })]
})
