/** Accounts and API keys. `distri dev` prints the mail. To deploy, add the option `mail`, which sends it. */
import { apiKey } from "@better-auth/api-key"
import { genericOAuth } from "better-auth/plugins/generic-oauth"
import { BetterAuth } from "distri/better-auth"
import { Me } from "./api.ts"

/** A script that sends a key acts as the user who has created it. */
const apiKeys = apiKey({ enableSessionForAPIKeys: true, rateLimit: { enabled: false } })

const discoveryUrl = process.env["SSO_URL"]

const provider = {
  providerId: "sso",
  clientId: process.env["SSO_ID"] ?? "",
  clientSecret: process.env["SSO_SECRET"],
  scopes: ["email", "profile"]
}

const singleSignOn = genericOAuth({ config: discoveryUrl ? [{ ...provider, discoveryUrl }] : [] })

export const auth = BetterAuth.make(Me, {
  emailAndPassword: { enabled: true },
  emailVerification: { autoSignInAfterVerification: true },
  plugins: [apiKeys, singleSignOn]
})
