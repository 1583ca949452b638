/** Accounts by better-auth: users, an organisation, API keys, and the logins that hold or have ended. */
import { apiKey } from "@better-auth/api-key"
import { organization } from "better-auth/plugins/organization"
import { asSystem, db, Query } from "distri"
import { BetterAuth } from "distri/better-auth"
import { Effect, Schema } from "effect"
import * as assert from "node:assert/strict"
import { same } from "../shared/assertions.ts"
import { type Headers, post, request } from "../shared/http.ts"
import { Me } from "../shared/user.ts"
import { password } from "./values.ts"

// A public test value. It signs cookies, and in a cloud without a key it also seals outcomes.
process.env["DISTRI_SECRET"] = "A public secret, only for the record of 0.2.0"

export const auth = BetterAuth.make(Me, {
  emailAndPassword: { enabled: true },
  rateLimit: { enabled: false },
  plugins: [
    organization(),
    apiKey({ enableSessionForAPIKeys: true, rateLimit: { enabled: false } })
  ]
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
  const seats = yield* asSystem(db(auth.collections.member).find({ filter: { userId: id } }))
  const roles = seats.map(({ organizationId, role }) => `${role} of ${organizationId}`)
  return { id, sessionId, roles }
})

type Identity = typeof WhoAmI.successSchema.Type

export interface Stored {
  readonly owner: { readonly name: string; readonly cookie: Headers; readonly identity: Identity }
  readonly organisation: { readonly name: string }
  readonly logins: ReadonlyArray<{ readonly headers: Headers; readonly identity: Identity }>
  readonly ended: ReadonlyArray<Headers>
}

const signIn = Effect.fnUntraced(function* (name: string) {
  const body = { email: `${name}@example.com`, password }
  const { headers, json } = yield* post("/api/auth/sign-in/email", {}, body)
  const cookies = headers.getSetCookie().map((line) => line.split(";")[0])
  return { userId: String(json.user.id), cookie: { cookie: cookies.join("; ") } }
})

const identify = Effect.fnUntraced(function* (login: Headers) {
  const { status, bytes } = yield* request("/me", login)
  assert.equal(status, 200, `${JSON.stringify(login)} does not log in: ${bytes}`)
  return JSON.parse(bytes.toString()) as Identity
})

const isRefused = Effect.fnUntraced(function* (login: Headers) {
  const { status } = yield* request("/me", login)
  same(`the status for ${JSON.stringify(login)}`, status, 401)
})

export const check = Effect.fnUntraced(function* ({ logins, ended }: Stored) {
  for (const { headers, identity } of logins) {
    same(JSON.stringify(headers), yield* identify(headers), identity)
  }
  for (const headers of ended) yield* isRefused(headers)
})

/** The password signs in, better-auth finds the organisation, and an old session can be ended. */
export const goOn = Effect.fnUntraced(function* ({ owner, organisation, logins }: Stored) {
  const again = yield* signIn(owner.name)
  same("the user who signs in", again.userId, owner.identity.id)

  const { bytes } = yield* request("/api/auth/organization/list", again.cookie)
  const listed: Array<typeof organisation> = JSON.parse(bytes.toString())
  const names = listed.map(({ name }) => name)
  same("the organisations", names, [organisation.name])

  const member = logins.at(-1)!.headers
  yield* post("/api/auth/sign-out", member, {})
  yield* isRefused(member)
})
