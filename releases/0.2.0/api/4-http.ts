/** At a gateway: limits by address, tokens for links, `secret: true`, and `crossSiteForms`. */
import { CloudNode, Mutation, Service, User } from "distri"
import { Gateway } from "distri/gateway"
import * as Jwt from "distri/gateway/Jwt"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import * as assert from "node:assert/strict"
import { randomUUID } from "node:crypto"
import * as fs from "node:fs"
import * as path from "node:path"
import { has, listen, run, secret, temporaryFolder } from "./support.ts"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}

class Try extends Service.make("Try", {
  http: "POST /tries",
  user: Me.optional,
  payload: Schema.Struct({ account: Schema.String }),
  limit: [
    { calls: 2, per: "1 hour", by: "address" },
    { calls: 3, per: "1 hour", by: ({ account }) => account }
  ]
}) {}

class Draw extends Mutation.make("Draw", { user: Me, success: Schema.String, secret: true }) {}

class Paid extends Service.make("Paid", {
  http: "POST /orders/:id/paid",
  user: Me.optional,
  payload: Schema.Struct({ id: Schema.String, state: Schema.String }),
  success: Schema.String
}) {}

const Api = RpcGroup.make(Try, Draw, Paid)

const handlers = Layer.mergeAll(
  Try.toLayer(() => Effect.void),
  Draw.toLayer(() => Effect.sync(randomUUID)),
  Paid.toLayer(({ id, state }) => Effect.map(Me.optional, ({ _tag }) => `${id} ${state} ${_tag}`))
)

const logins = Jwt.make({ secret })
const resets = Jwt.forPurpose("reset", { secret, expiresIn: "15 minutes" })
const login = await Effect.runPromise(logins.sign({ id: "ada" }))
const data = temporaryFolder()

const server = Gateway.layer({
  listen,
  services: Api,
  authenticate: ({ cookies, token }) => logins.authenticate({ token: token ?? cookies["login"] }),
  trustProxy: ["127.0.0.1"],
  crossSiteForms: ["/orders/:id/paid"],
  stopDelay: 0
}).pipe(Layer.provide(CloudNode.layer(Api, { listen, data })), Layer.provide(handlers))

type Fields = Record<string, string>

const post = async (url: string, headers: Fields, form?: Fields) => {
  const body = form === undefined ? null : new URLSearchParams(form)
  const response = await fetch(url, { method: "POST", headers, body })
  const text = await response.text()
  return { status: response.status, body: text === "" ? undefined : JSON.parse(text) }
}

const limitsByAddress = async (url: string) => {
  const attempt = (addresses: string, account: string) =>
    post(`${url}/tries`, { "x-forwarded-for": addresses }, { account })
  const refused = { status: 429, body: { code: "TooManyCalls" } }
  has(await attempt("192.0.2.1", "ada"), { status: 204 })
  has(await attempt("192.0.2.1", "ada"), { status: 204 })
  has(await attempt("192.0.2.1", "bob"), refused)
  // Only the last entry is the proxy's own.
  has(await attempt("192.0.2.9, 192.0.2.1", "ada"), refused)
  // The blocked address has used up nothing of the account.
  has(await attempt("192.0.2.2", "ada"), { status: 204 })
  has(await attempt("192.0.2.3", "ada"), refused)
}

const tokensForLinks = async (url: string) => {
  const link = await Effect.runPromise(resets.sign({ id: "ada", resets: 1 }))
  const invitations = Jwt.forPurpose("invitation", { secret })
  has(await Effect.runPromise(resets.verify(link)), { id: "ada", resets: 1 })
  has(await Effect.runPromise(resets.verify(login)), undefined)
  has(await Effect.runPromise(invitations.verify(link)), undefined)
  has(await post(`${url}/call/Draw`, { authorization: `Bearer ${link}` }), { status: 401 })
}

const isOnDisk = (text: string) =>
  fs
    .readdirSync(data, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .some(({ name, parentPath }) => fs.readFileSync(path.join(parentPath, name)).includes(text))

const aSecretOutcome = async (url: string) => {
  const headers = { authorization: `Bearer ${login}`, "idempotency-key": "first" }
  const first = await post(`${url}/call/Draw`, headers)
  has(first, { status: 200, body: String })
  has(await post(`${url}/call/Draw`, headers), first)
  assert.ok(!isOnDisk(first.body), "the data folder has the secret")
}

const formsOfOtherSites = async (url: string) => {
  const headers = { origin: "https://pay.example", cookie: `login=${login}` }
  const paid = await post(`${url}/orders/17/paid`, headers, { state: "s1", unknown: "dropped" })
  has(paid, { status: 200, body: "17 s1 None" })
  has(await post(`${url}/tries`, headers, { account: "eve" }), { status: 403 })
}

const check = async (url: string) => {
  await limitsByAddress(url)
  await tokensForLinks(url)
  await aSecretOutcome(url)
  await formsOfOtherSites(url)
}

await run(Gateway.use(({ url }) => Effect.promise(() => check(url))).pipe(Effect.provide(server)))
console.log("ok limits by address, tokens for links, a secret mutation, forms of other sites")
