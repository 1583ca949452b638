/** Accounts by better-auth, with organisations and API keys. */
import { apiKey } from "@better-auth/api-key"
import { organization } from "better-auth/plugins/organization"
import { db, Query, User } from "distri"
import { BetterAuth } from "distri/better-auth"
import { Schema } from "effect"
import "./secrets.ts"
import { farAway } from "./values.ts"

export class Me extends User.make(
  "Me",
  Schema.Struct({ id: Schema.String, sessionId: Schema.String })
) {}

export const auth = BetterAuth.make(Me, {
  emailAndPassword: { enabled: true },
  rateLimit: { enabled: false },
  plugins: [organization(), apiKey({ rateLimit: { enabled: false } })],
  // The option `expiresIn` is also the age of the cookie, which may be 400 days at most.
  databaseHooks: {
    session: {
      create: { before: async (session) => ({ data: { ...session, expiresAt: farAway } }) }
    }
  }
})

export class WhoAmI extends Query.make("WhoAmI", {
  http: "GET /me",
  user: Me,
  success: Schema.Struct({
    id: Schema.String,
    sessionId: Schema.String,
    roles: Schema.Array(Schema.String)
  })
}) {}

export const whoAmI = WhoAmI.toLayer(function* () {
  const { id, sessionId } = yield* Me
  const seats = yield* db(auth.collections.member).find({ filter: { userId: id } })
  const roles = seats.map(({ organizationId, role }) => `${role} of ${organizationId}`)
  return { id, sessionId, roles }
})
