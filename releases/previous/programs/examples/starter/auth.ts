/** Accounts and sessions. The options are those of https://better-auth.com, and `mail`, which sends a mail. */
import { BetterAuth } from "distri/better-auth"
import { Me } from "./api.ts"

export const auth = BetterAuth.make(Me, { emailAndPassword: { enabled: true } })
