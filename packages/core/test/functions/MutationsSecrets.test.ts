/** What the database holds of a call, and who can replay it. `node/test/keyring.test.ts` has the real secrets. */
import * as Tree from "@distri/store/tree/Tree"
import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { Keyring, type Secret } from "@distri/functions/Keyring"
import { type CloudNodeOptions, Database, Mutation, Service } from "../../src/index.ts"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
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
const Login = make("Login", Struct({ word: Text }))
const Hidden = make("Hidden", Schema.Redacted(Text))
const Plain = make("Plain", Text)
const Silent = make("Silent", Text, { success: Schema.Void })
const Refuse = make("Refuse", Text, { error: Struct({ _tag: Text, hint: Text }) })
const OwnKey = Service.make("OwnKey", { success: Text, repeat: "keyed" })
const succeeding = [Login, Hidden, Plain]

const start = Effect.fnUntraced(function* (options: Partial<CloudNodeOptions> = {}, token = "t") {
  const secrets: [Secret, ...Array<Secret>] = [perfect("a")]
  let runs = 0
  const handlers = Layer.mergeAll(
    Layer.succeed(Keyring, () => secrets),
    OwnKey.toLayer(() => CurrentRequest.useSync(({ sent }) => sent!.key!)),
    Refuse.toLayer(() => Effect.fail({ _tag: "Reset", hint: token } as never)),
    Silent.toLayer(() => Effect.sync(() => void ++runs) as never),
    ...succeeding.map((each) => each.toLayer(() => Effect.sync(() => `${token}${++runs}`)))
  )
  const group = RpcGroup.make(OwnKey, Refuse, Silent, ...succeeding)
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
  return { call, client, host: host!, runs: () => runs, secrets, stored }
})

test(`[SE20] [SE21] other passwords and tokens leave the same in the database`, function* () {
  const storedFor = Effect.fnUntraced(function* (secret: string) {
    const { call, stored } = yield* start({}, secret)
    const results = yield* Effect.all([
      call(Login, { word: secret }, "distri-slot/s/1"),
      call(Login, { word: secret }, "1"),
      call(Hidden, Redacted.make(secret), "3"),
      call(Plain, secret, "4"),
      call(Refuse, secret, "5")
    ])
    assert.deepEqual(results, [...[1, 2, 3, 4].map((run) => secret + run), "Reset"])
    return yield* stored
  }, Effect.scoped)
  assert.equal(yield* storedFor("horse"), yield* storedFor("staple"))
})

test(`[SE21] [SE23] a replay needs the password and the secret`, function* () {
  const { call, runs, secrets } = yield* start()
  const login = (word: string) => call(Login, { word }, "k")
  const silent = (text: string) => call(Silent, text, "distri-slot/s/1")
  yield* login("right")
  const race = Effect.forEach(["a", "b", "a", "b"], (each) => call(Plain, each, "race"), {
    concurrency: 4
  })
  assert.match((yield* race).toSorted().join(), /^InvalidPayload,InvalidPayload,(t\d),\1$/)
  yield* silent("up")
  const before = runs()
  secrets.unshift(perfect("b"))
  const again = Effect.all([login("right"), login("wrong"), silent("up"), silent("down")])
  assert.deepEqual(yield* again, ["t1", "InvalidPayload", undefined, "InvalidPayload"] as never)
  secrets.pop()
  assert.deepEqual(yield* again, [
    "UnknownOutcome",
    "UnknownOutcome",
    undefined,
    undefined
  ] as never)
  assert.equal(yield* call(Plain, "up", "distri-slot/s/1"), "InvalidPayload")
  assert.equal(runs(), before)
})

test("[SE25] the slots of a client do not give away its other keys", function* () {
  const { client, stored } = yield* start()
  yield* client.call(Plain, "")
  assert.notInclude(yield* stored, (yield* client.call(OwnKey, undefined)).slice(0, 36))
})

it("[SE21] the option secret is refused, with its cure", () => {
  assert.throws(() => make("Marked", Text, { secret: true }), /secret.*remove it/)
})
