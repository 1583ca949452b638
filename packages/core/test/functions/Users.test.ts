/** Who may vouch for a user, and the limits on users and headers. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcClient from "effect/rpc/RpcClient"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { Client, CurrentRequest, Query, Service, User } from "../../src/index.ts"
import type { Claims } from "@distri/rpc/request/Claims"
import { clientAs, cloudKey, connect, keyOf, local, nothing } from "../../../harness/callers.ts"
import { ada, json, Me, myId, parse, startNode, tagOf, test } from "./users.ts"

const mine = { success: Schema.String, user: Me, callers: "anyone" } as const
class Who extends Service.make("Who", mine) {}
class Ids extends Service.make("Ids", { ...mine, stream: true }) {}
class Mine extends Query.make("Mine", mine) {}
class Claimed extends Service.make("Claimed", { success: Schema.String }) {}

const start = startNode(
  RpcGroup.make(Who, Ids, Mine, Claimed),
  Layer.mergeAll(
    Who.toLayer(() => myId),
    Ids.toLayer(() => Stream.fromEffect(myId)),
    Mine.toLayer(() => myId),
    Claimed.toLayer(() => CurrentRequest.useSync(({ user = "none" }) => user))
  )
)
const first = <A, E>(stream: Stream.Stream<A, E>) =>
  Effect.map(Stream.runCollect(Stream.take(stream, 1)), ([item]) => item!)

test("[FN11] a node takes a user from the cloud key, from trusted keys, and from anyone without a key", function* () {
  yield* start
  for (const [proof, expected] of [
    [cloudKey, "ada"],
    [keyOf("gateway"), "ada"],
    [local, "ada"],
    [keyOf("gate"), "NotAuthorized"],
    [nothing, "NotAuthorized"]
  ] as const) {
    const client = yield* Effect.provideService(Client, Client, yield* clientAs(proof))
    const user = { id: "ada" }
    const outcomes = yield* Effect.all([
      tagOf(ada(client.call(Who, undefined))),
      tagOf(ada(first(client.stream(Ids, undefined)))),
      tagOf(ada(Effect.map(first(client.live(Mine, undefined)), ({ value }) => value))),
      tagOf(Effect.map(client.sendData(json(null), "Who", { user }), parse)),
      tagOf(Effect.map(first(client.streamData(json(null), "Ids", { user })), parse))
    ])
    assert.deepEqual(outcomes, Array(5).fill(expected), JSON.stringify(proof))
  }
})

test("[FN11] a call without a user, or with one of another schema, is refused", function* () {
  yield* start
  const { call, sendData } = yield* clientAs(cloudKey)
  for (const [attempt, words] of [
    [call(Who, undefined), "the call has none"],
    [ada(sendData(json(null), "Who")), "the call has none"],
    [sendData(json(null), "Who", { user: { name: "ada" } }), "does not fit the schema"],
    [call(Who, undefined).pipe(Me.as({ id: 7 as never })), "does not fit the schema"]
  ] as const) {
    const { _tag, message } = yield* Effect.flip(
      Effect.asVoid<unknown, Error & { _tag: string }, never>(attempt)
    )
    assert.equal(_tag, "NotAuthorized")
    assert.include(message, words)
  }
})

test("[FN11] a user is sent only to a service that declares it", function* () {
  yield* start
  assert.equal(yield* ada((yield* clientAs(cloudKey)).call(Claimed, undefined)), "none")
})

/** A user whose JSON has this length. */
const userOf = (length: number) => ({ id: "€".repeat(length - '{"id":""}'.length) })
/** One header that counts as this length. */
const headersOf = (length: number) => ({ h: "€".repeat(length - 5) })

test("a client refuses a user or headers beyond their limits, before it sends", function* () {
  const { stop } = yield* start
  const { call, sendDataWithParams } = yield* clientAs(cloudKey)
  const send = (user: number, headers: number) =>
    call(Who, undefined).pipe(Me.as(userOf(user)), RpcClient.withHeaders(headersOf(headers)), tagOf)
  assert.equal(yield* send(4096, 8192), userOf(4096).id)
  yield* stop
  assert.equal(yield* send(4097, 5), "InvalidPayload")
  assert.equal(yield* send(9, 8193), "InvalidPayload")
  const crowded = sendDataWithParams(json(null), "Who", ["€".repeat(16_000)], {
    user: userOf(4096)
  })
  const { message } = yield* Effect.flip(RpcClient.withHeaders(crowded, headersOf(8192)))
  assert.include(message, "the parameters, user and headers together")
})

test("a node refuses a user or headers beyond their limits", function* () {
  yield* start
  const connection = yield* connect({ proof: cloudKey })
  const send = (claims: Claims) =>
    Effect.callback<string>((resume) => {
      const target = { service: "Who", mode: "bytes", params: [] } as const
      const head = { target, size: 0, remainingMs: 1000, log: "", seen: 0, ...claims }
      connection.send({
        body: new Uint8Array(),
        countsTowardLimits: true,
        canRetryElsewhere: undefined,
        head: () => ({ ...head, idempotencyKey: undefined }),
        onReply: ({ head }) => resume(Effect.succeed(head.refusal?._tag ?? head.outcome)),
        onLost: (lost) => resume(Effect.die(lost))
      })
    })
  const user = JSON.stringify(userOf(4096))
  assert.equal(yield* send({ user, headers: headersOf(8192) }), "success")
  assert.equal(yield* send({ user: JSON.stringify(userOf(4097)) }), "InvalidPayload")
  assert.equal(yield* send({ user, headers: headersOf(8193) }), "InvalidPayload")
  assert.equal(yield* send({ user: "{" }), "NotAuthorized")
})

it("User.make and Service.make name their mistakes", () => {
  const id = Schema.Struct({ id: Schema.String })
  const make = User.make as (...args: Array<unknown>) => unknown
  assert.throws(() => make(id), "a user has a name")
  for (const schema of [
    { id: Schema.String },
    Schema.String,
    Schema.Struct({ name: Schema.String }),
    Schema.Struct({ id: Schema.Int }),
    Schema.Struct({ id: Schema.optionalKey(Schema.String) })
  ])
    assert.throws(() => make("Me", schema), "an id that is a string")
  assert.throws(() => make("Me", id, { trust: "gateway" }), "lists names of client keys")
  assert.throws(() => make("Me", id, { trusts: [] }), "the only option")
  class Staff extends Schema.Class<Staff>("Staff")({ id: Schema.NonEmptyString }) {}
  User.make("Me", Schema.Union([Staff, id]))
  assert.throws(() => Service.make("S", { user: id as never }), "must be a class such as Me")
  assert.throws(() => Service.make("S", { middleware: Me as never }), "a list of classes")
})
