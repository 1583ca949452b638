/** What guards, middleware, handlers and the rules of a service may return, and what refuses. */
import { assert, it } from "@effect/vitest"
import { Cause, Effect, Exit, Layer, Logger, Option, Result, Schema, Stream } from "effect"
import { RpcGroup, RpcMiddleware } from "effect/rpc"
import { Client, db, Mutation, Query, Service } from "../../src/index.ts"
import { type Callers, judgeCaller } from "@distri/rpc/request/Access"
import { clientAs, cloudKey } from "../../../harness/callers.ts"
import { append, Lists, Numbers, test as testTopics } from "./topics.ts"
import { ada, Denied, Me, startNode, tagOf, test } from "./users.ts"

const { Int, String: Text } = Schema
const denied = new Denied({ why: "a secret" })
const failed = "ServiceFailed"
const refused = "NotAuthorized"

/** Each value, and how the log names it. */
type Cases = ReadonlyArray<readonly [() => unknown, string]>

const slips: Cases = [
  [() => denied, "the error Denied"],
  [() => new RangeError("no"), "the error RangeError"],
  [() => Effect.sync(() => true), "an Effect that was not yielded"],
  [() => Exit.fail(denied), "an Effect that was not yielded"],
  [() => (function* () {})(), "a generator that was not yielded"],
  [() => Promise.reject(denied), "a promise"],
  // oxlint-disable-next-line no-thenable
  [() => ({ then: () => {} }), "a promise"]
]
const noes = [
  undefined,
  1,
  "admin",
  Option.some({}),
  [{}],
  { room: { _id: "a" }, isOwner: false },
  false,
  null,
  0,
  [],
  [true, false],
  { seat: Option.none() },
  { documents: [] },
  Option.none(),
  Option.some(false),
  Result.fail(denied),
  { room: { _id: "a" }, seat: Option.none() }
]
const mistakes: Cases = [
  ...slips,
  [() => [Effect.sync(() => true)], "a list with an Effect that was not yielded"],
  [() => Effect.succeed(true), "an Effect that was not yielded"],
  [() => () => true, "a function"],
  [() => "not a member", "a text like a reason to refuse"],
  [() => "closed", "the error that it declares"]
]
const yeses = [true, { _id: "a", banned: false }, Option.some({ _id: "a" })]

/** Starts a node. `refuses` asserts that a call ends in a defect, and that the log says why. */
const start = Effect.fnUntraced(function* (group: any, handlers: Layer.Layer<never>) {
  const logs: Array<string> = []
  const logger = Logger.make(({ cause }) => logs.push(Cause.pretty(cause)))
  yield* Effect.provide(
    startNode(group as RpcGroup.RpcGroup<never>, handlers, { collections: [Lists] }),
    Logger.layer([logger])
  )
  const client = yield* Effect.flatMap(clientAs(cloudKey), (made) =>
    Effect.provideService(Client, Client, made)
  )
  const refuses = Effect.fnUntraced(function* (call: Effect.Effect<unknown, any>, words: string) {
    logs.length = 0
    const error = yield* Effect.flip(call)
    assert.equal(error._tag, failed, words)
    assert.notMatch(error.message, /returned|secret/)
    yield* Effect.yieldNow
    assert.include(logs.join(), words)
  })
  return { client, refuses }
})

const error = Schema.Union([Denied, Schema.Literal("closed")])
class Secret extends Query.make("Secret", { payload: Int, success: Text, error, user: Me }) {}
class Via extends Mutation.make("Via", { payload: Int, success: Text, error, user: Me }) {}

test("[SE15] a guard admits only with a plain yes: in a call, a live query and Query.run", function* () {
  const answers = [...yeses, ...noes]
  const values = [...mistakes.map(([make]) => make), ...answers.map((value) => () => value)]
  const { client, refuses } = yield* start(
    RpcGroup.make(Secret, Via),
    Layer.merge(
      Secret.toLayer(
        (at) => Effect.sync(values[at]!),
        () => Effect.succeed("the text")
      ),
      Via.toLayer(Secret.run)
    )
  )
  const waysOf = (at: number) =>
    [
      client.call(Secret, at),
      client.call(Via, at),
      Stream.runHead(client.live(Secret, at)).pipe(
        Effect.map((first) => Option.getOrThrow(first).value)
      )
    ].map((call) => ada(call as Effect.Effect<string, { _tag: string }>))
  for (const [at, [, what]] of mistakes.entries())
    for (const way of waysOf(at)) yield* refuses(way, `the guard of Secret returned ${what}; `)
  for (const at of answers.keys())
    for (const way of waysOf(mistakes.length + at))
      assert.equal(yield* tagOf(way), at < yeses.length ? "the text" : refused)
})

test("[SE15] a subscriber whose guard finds nothing gets no result of the run that others share", function* () {
  const secret = Secret.toLayer(
    () => Me.use(({ id }) => db(Lists).get(id)),
    () => Effect.map(db(Lists).count(), String)
  )
  const { client } = yield* start(RpcGroup.make(Secret), secret)
  const lists = client.collection(Lists)
  const follow = (id: string) => Me.as({ id })(client.subscribe(Secret, 0, () => {}))
  yield* lists.add({ _id: "ada", numbers: [] })
  const both = [yield* follow("ada"), yield* follow("eve")]
  const shown = Effect.map(client.synced, () =>
    both.map(({ current }) =>
      Result.match(current()!, { onSuccess: ({ value }) => value, onFailure: (e: any) => e._tag })
    )
  )
  assert.deepEqual(yield* shown, ["1", refused])
  yield* lists.add({ _id: "eve", numbers: [] })
  yield* lists.delete("ada")
  assert.deepEqual(yield* shown, [refused, "1"])
})

test("[SE15] a guard is one function, which is not async", function* () {
  const toLayer = Secret.toLayer as unknown as (...bodies: Array<unknown>) => Layer.Layer<never>
  const { client, refuses } = yield* start(
    RpcGroup.make(Secret),
    toLayer(() => Promise.reject(denied), Effect.succeed)
  )
  yield* refuses(ada(client.call(Secret, 0)), "the guard of Secret returned a promise")
  const three = Layer.build(toLayer(Effect.fail, Effect.succeed, Effect.succeed))
  assert.include(String(yield* Effect.exit(three)), "takes one guard")
})

test("[SE16] a handler that returns what it should yield is no success, and writes nothing", function* () {
  const options = { payload: Int, error }
  class Write extends Mutation.make("Write", options) {}
  class Check extends Query.make("Check", options) {}
  class Checked extends Mutation.make("Checked", options) {}
  class Plain extends Service.make("Plain", options) {}
  class Alike extends Mutation.make("Alike", { success: Schema.Struct({ why: Text }) }) {}
  class Meant extends Mutation.make("Meant", { success: Schema.Union([Int, Denied]) }) {}
  const cases: Cases = [
    ...slips,
    [() => Result.fail(denied), "a failed Result"],
    [() => "closed", "the error that it declares"]
  ]
  const slip = (at: number) => Effect.sync(cases[at]![0]) as Effect.Effect<void>
  const write = Effect.orDie(append("a", 1))
  const { client, refuses } = yield* start(
    RpcGroup.make(Write, Checked, Plain, Alike, Meant),
    Layer.mergeAll(
      Write.toLayer((at) => Effect.andThen(write, slip(at))),
      Check.toLayer(slip),
      Checked.toLayer((at) => Effect.andThen(Check.run(at), write)),
      Plain.toLayer(slip),
      Alike.toLayer(() => Effect.as(write, denied)),
      Meant.toLayer(() => Effect.succeed(denied))
    )
  )
  for (const [at, [, what]] of cases.entries()) {
    yield* refuses(client.call(Write, at), `the handler of Write returned ${what}; `)
    yield* refuses(client.call(Checked, at), `the handler of Check returned ${what}; `)
    yield* refuses(client.call(Plain, at), `the handler of Plain returned ${what}; `)
  }
  yield* refuses(client.call(Alike, undefined), "the handler of Alike returned the error Denied")
  assert.equal(yield* client.collection(Lists).count(), 0)
  assert.instanceOf(yield* client.call(Meant, undefined), Denied)
})

testTopics(
  "[SE16] a consumer that returns what it should yield commits nothing",
  function* (cloud) {
    const endings = [...slips.map(([make]) => make), () => Effect.void]
    let runs = 0
    yield* cloud.consume(
      Numbers.consume("slips", function* () {
        yield* append("runs", runs)
        return endings[runs++]!()
      })
    )
    yield* cloud.publish(1)
    assert.deepEqual(yield* cloud.awaitList("runs", 1), [slips.length])
  }
)

test("[SE17] a middleware that neither runs the handler nor fails reports no success", function* () {
  class Door extends RpcMiddleware.Service<Door>()("Door", { error: Denied }) {}
  const middleware = [Door]
  class Act extends Mutation.make("Act", { middleware }) {}
  class Read extends Query.make("Read", { success: Text, middleware }) {}
  class Items extends Service.make("Items", { success: Text, stream: true, middleware }) {}
  let door: (handler: Effect.Effect<unknown>) => unknown
  const { client, refuses } = yield* start(
    RpcGroup.make(Act, Read, Items),
    Layer.mergeAll(
      Layer.succeed(Door, (handler) => door(handler as never) as never),
      Act.toLayer(() => Effect.void),
      Read.toLayer(() => Effect.succeed("read")),
      Items.toLayer(() => Stream.make("item"))
    )
  )
  const calls = {
    Act: client.call(Act, undefined),
    Read: Stream.runHead(client.live(Read, undefined)),
    Items: Stream.runCollect(client.stream(Items, undefined))
  }
  const doors: ReadonlyArray<readonly [typeof door, string]> = [
    [() => Effect.void, "without running the handler"],
    [() => Effect.succeed(denied), "the error Denied"],
    [(handler) => Effect.as(handler, denied), "the error Denied"],
    [(handler) => Effect.succeed(handler), "an Effect that was not yielded"],
    [() => Promise.reject(denied), "a promise"],
    [() => false, "false"]
  ]
  for (const [each, what] of doors) {
    door = each
    for (const [name, call] of Object.entries(calls))
      yield* refuses(call, `the middleware Door of ${name} returned ${what}; `)
  }
  door = () => Effect.succeed("cached")
  assert.equal(yield* client.call(Read, undefined), "cached")
  door = () => denied
  assert.equal(yield* tagOf(calls.Act), "Denied")
})

test("[SE17] a limit whose key is no text or number refuses the call", function* () {
  const cases: Cases = [...slips, [() => undefined, "undefined"], [() => ({}), "an object"]]
  const limit = { calls: 9, per: 1000, by: (at: number) => cases[at]![0]() as string }
  class Try extends Service.make("Try", { payload: Int, limit }) {}
  const { client, refuses } = yield* start(
    RpcGroup.make(Try),
    Try.toLayer(() => Effect.void)
  )
  for (const [at, [, what]] of cases.entries())
    yield* refuses(client.call(Try, at), `a string or a number, and returned ${what}`)
})

it("[SE17] [AC14] a callers function admits only by true, also without a key", () => {
  const identity = { _tag: "Anonymous" } as const
  const others: Cases = [
    [() => undefined, "undefined"],
    [() => null, "null"],
    [() => Option.none(), "Option.none"]
  ]
  for (const isLocal of [true, false])
    for (const [rule, what] of [...slips, ...others]) {
      let logged = ""
      const reason = judgeCaller(rule as never, { identity, isLocal }, (e) => (logged = String(e)))
      assert.include(reason, "is broken")
      assert.include(logged, `returned ${what}`)
    }
  const judge = (rule: Callers) => judgeCaller(rule, { identity, isLocal: true }, () => {})
  for (const verdict of ["for the shop", "", false]) assert.isNotEmpty(judge(() => verdict))
  assert.isUndefined(judge(({ _tag }) => _tag === "Cloud"))
})

test("a union that a call cannot carry names its service and the cure", function* () {
  const members = [Schema.Struct({ ok: Schema.String }), Schema.Struct({ error: Schema.String })]
  const Odd = Query.make("Odd", { success: Schema.Union(members) })
  const handler = Odd.toLayer(() => Effect.succeed({ ok: "" }))
  const exit = yield* Effect.exit(start(RpcGroup.make(Odd), handler))
  assert.match(String(exit), /Odd has a union .* give each struct a tag/)
})
