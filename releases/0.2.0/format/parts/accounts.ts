/** Users, an organisation, and the logins that hold or have ended. */
import { Effect } from "effect"
import * as assert from "node:assert/strict"
import { auth, type WhoAmI } from "../app/accounts.ts"
import { password } from "../app/secrets.ts"
import { type Headers, post, request, same } from "./calls.ts"

type Identity = typeof WhoAmI.successSchema.Type

const enter = Effect.fnUntraced(function* (way: "sign-up" | "sign-in", name: string) {
  const body = { name, email: `${name}@example.com`, password }
  const { headers, json } = yield* post(`/api/auth/${way}/email`, {}, body)
  const cookies = headers.getSetCookie().map((line) => line.split(";")[0])
  return {
    userId: String(json.user.id),
    cookie: { cookie: cookies.join("; ") },
    token: { authorization: `Bearer ${headers.get("set-auth-token")}` }
  }
})

const createKey = Effect.fnUntraced(function* (login: Headers) {
  const { json } = yield* post("/api/auth/api-key/create", login, {})
  return { keyId: String(json.id), headers: { "x-api-key": String(json.key) } }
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

export const write = Effect.fnUntraced(function* (round: number) {
  const name = `ada${round}`
  const owner = yield* enter("sign-up", name)
  const member = yield* enter("sign-up", `bob${round}`)
  const organisation = { name: `Café ${round}`, slug: `cafe-${round}` }
  const { json } = yield* post("/api/auth/organization/create", owner.cookie, organisation)
  const seat = { userId: member.userId, organizationId: String(json.id), role: "member" } as const
  yield* auth.use(({ api }) => api.addMember({ body: seat }))

  const loggedOut = yield* enter("sign-in", name)
  yield* post("/api/auth/sign-out", loggedOut.cookie, {})

  const key = yield* createKey(owner.cookie)
  const withdrawn = yield* createKey(owner.cookie)
  yield* post("/api/auth/api-key/delete", owner.cookie, { keyId: withdrawn.keyId })

  const logins = []
  for (const headers of [owner.cookie, owner.token, key.headers, member.cookie]) {
    logins.push({ headers, identity: yield* identify(headers) })
  }
  return {
    owner: { name, cookie: owner.cookie, identity: logins[0]!.identity },
    organisation,
    logins,
    ended: [loggedOut.cookie, loggedOut.token, withdrawn.headers]
  }
})

export type Stored = Effect.Success<ReturnType<typeof write>>

export const check = Effect.fnUntraced(function* ({ logins, ended }: Stored) {
  for (const { headers, identity } of logins) {
    same(JSON.stringify(headers), yield* identify(headers), identity)
  }
  for (const headers of ended) yield* isRefused(headers)
})

/** The password signs in, better-auth finds the organisation, and an old session can be ended. */
export const goOn = Effect.fnUntraced(function* ({ owner, organisation, logins }: Stored) {
  const again = yield* enter("sign-in", owner.name)
  same("the user who signs in", again.userId, owner.identity.id)

  const { bytes } = yield* request("/api/auth/organization/list", again.cookie)
  const listed: Array<typeof organisation> = JSON.parse(bytes.toString())
  const names = listed.map(({ name }) => name)
  same("the organisations", names, [organisation.name])

  const member = logins.at(-1)!.headers
  yield* post("/api/auth/sign-out", member, {})
  yield* isRefused(member)
})
