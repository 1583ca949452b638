/** What the database holds of a secret call, and who can replay it. `node/test/keyring.test.ts` has the real secrets. */
import * as Tree from "@distri/store/tree/Tree"
import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { isSecretName } from "../../src/functions/mutations/secrecy.ts"
import { Keyring, type Secret } from "../../src/functions/Keyring.ts"
import { type CloudNodeOptions, Database, Mutation, Service } from "../../src/index.ts"
import { CurrentRequest } from "../../src/rpc/RequestContext.ts"
import { clientAs, cloudKey } from "../../../harness/callers.ts"
import { Denied, startNode, tagOf, test } from "./users.ts"

const { String: Text, Struct } = Schema

/** It numbers the texts that it sees, so that its results say nothing about them. */
const perfect = (id: string): Secret => {
  const texts: Array<string> = []
  const mac = (text: string) =>
    `${texts.includes(text) ? texts.indexOf(text) : texts.push(text) - 1}`
  return { id, mac, seal: mac, open: (sealed) => texts[Number(sealed)] }
}

const limit = { calls: 100, per: "1 hour", by: () => "all" } as const
const make = (name: string, payload: Schema.Codec<unknown, unknown>, more: object = {}) =>
  Mutation.make(name, { payload, success: Text, error: Denied, limit, ...more })
const Login = make("Login", Struct({ password: Text }))
const Nested = make("Nested", Schema.Array(Struct({ newPin: Schema.optional(Text) })))
const Hidden = make(
  "Hidden",
  Schema.suspend(() => Schema.Redacted(Text))
)
const Marked = make("Marked", Text, { secret: true })
const Unmarked = make("Unmarked", Struct({ token: Text }), { secret: false })
const Plain = make("Plain", Struct({ spin: Text }))
const Refuse = make("Refuse", Text, { error: Struct({ _tag: Text, resetToken: Text }) })
const OwnKey = Service.make("OwnKey", { success: Text, repeat: "keyed" })
const succeeding = [Login, Nested, Hidden, Marked, Unmarked, Plain]

const start = Effect.fnUntraced(function* (options: Partial<CloudNodeOptions> = {}, token = "t") {
  const secrets: [Secret, ...Array<Secret>] = [perfect("a")]
  let runs = 0
  const handlers = Layer.mergeAll(
    Layer.succeed(Keyring, () => secrets),
    OwnKey.toLayer(() => CurrentRequest.useSync(({ sent }) => sent!.key!)),
    Refuse.toLayer(() => Effect.fail({ _tag: "Reset", resetToken: token } as never)),
    ...succeeding.map((each) => each.toLayer(() => Effect.sync(() => `${token}${++runs}`)))
  )
  const group = RpcGroup.make(OwnKey, Refuse, ...succeeding)
  const { context } = yield* startNode(group, handlers, options)
  const { host } = Context.get(context, Database)
  const client = yield* clientAs(cloudKey)
  const call = (service: typeof Login, payload: unknown, idempotencyKey: string) =>
    tagOf(client.call(service, payload, { idempotencyKey }))
  /** The keys and the calls in the tallies of limits, without their times. */
  const stored = Effect.sync(() => {
    const { collections, keys } = host!.current()
    const outcomes = Array.from(Tree.entries(keys), ([name, { fingerprint, mutation, result }]) => {
      const scratch = result._tag === "Written" && result.found?.[0]?.document
      return [name, fingerprint, mutation?.outcome ?? scratch]
    })
    const tallies = Array.from(
      Tree.entries(Tree.get(collections, "distri--limits")!.documents),
      ([, { document }]) => String(document["tally"]).match(/"[^"]*"/g)
    )
    return JSON.stringify([outcomes, tallies])
  }).pipe(Effect.delay("1 second"))
  return { call, client, host: host!, secrets, stored }
})

test("[SE21] a JWT is sealed although no schema hints at it", function* () {
  const jwt = ['{"alg":"HS256"}', '{"sub":"ada"}', "signature"].map(btoa).join(".")
  const { call, stored } = yield* start({}, jwt)
  for (const key of ["given", "distri-slot/s/1"]) {
    const first = yield* call(Plain, { spin: "up" }, key)
    assert.include(first as string, jwt)
    assert.equal(yield* call(Plain, { spin: "up" }, key), first)
  }
  assert.notInclude(yield* stored, jwt)
})

test(`[SE20] [SE21] other passwords and tokens leave the same in the database`, function* () {
  const storedFor = Effect.fnUntraced(function* (secret: string) {
    const { call, stored } = yield* start({}, secret)
    const results = yield* Effect.all([
      call(Login, { password: secret }, "distri-slot/s/1"),
      call(Login, { password: secret }, "1"),
      call(Nested, [{ newPin: secret }], "2"),
      call(Hidden, Redacted.make(secret), "3"),
      call(Marked, secret, "4"),
      call(Refuse, secret, "5")
    ])
    assert.deepEqual(results, [...[1, 2, 3, 4, 5].map((run) => secret + run), "Reset"])
    return yield* stored
  }, Effect.scoped)
  assert.equal(yield* storedFor("horse"), yield* storedFor("staple"))
})

test(`[SE21] [SE23] a replay needs the password and the secret`, function* () {
  const { call, secrets } = yield* start()
  const login = (password: string) => call(Login, { password }, "k")
  const plain = (spin: string) => call(Plain, { spin }, "distri-slot/s/1")
  yield* login("right")
  const race = Effect.forEach(["a", "b", "a", "b"], (each) => call(Marked, each, "race"), {
    concurrency: 4
  })
  assert.match((yield* race).toSorted().join(), /^InvalidPayload,InvalidPayload,(t\d),\1$/)
  const first = yield* plain("up")
  secrets.unshift(perfect("b"))
  const again = Effect.all([login("right"), login("wrong"), plain("up"), plain("down")])
  assert.deepEqual(yield* again, ["t1", "InvalidPayload", first, "InvalidPayload"])
  secrets.pop()
  assert.deepEqual(yield* again, ["UnknownOutcome", "UnknownOutcome", first, first])
  assert.equal(yield* call(Marked, "up", "distri-slot/s/1"), "InvalidPayload")
})

test("[SE20] any payload is keyed under a generated key, and under a given one", function* () {
  const storedFor = Effect.fnUntraced(function* (spin: string) {
    const { call, stored } = yield* start()
    yield* call(Plain, { spin }, "distri-slot/s/1")
    yield* call(Plain, { spin }, "k")
    return yield* stored
  }, Effect.scoped)
  assert.equal(yield* storedFor("up"), yield* storedFor("down"))
})

test("[SE25] the slots of a client do not give away its other keys", function* () {
  const { client, stored } = yield* start()
  yield* client.call(Plain, { spin: "" })
  assert.notInclude(yield* stored, (yield* client.call(OwnKey, undefined)).slice(0, 36))
})

it("[SE21] knows the usual names of secrets", () => {
  const secret = "tokens session sessionID recoveryCodes resetLink magic_url set-cookie".split(" ")
  const others = "zipCode link key sessionCount tokenizer inside".split(" ")
  assert.deepEqual([...secret, ...others].filter(isSecretName), secret)
})
