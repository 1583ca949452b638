/** The option `limit`, on nodes in memory. */
import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as RpcClient from "effect/rpc/RpcClient"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Tree from "@distri/store/tree/Tree"
import * as Tallies from "@distri/features/limits/tallies"
import { refusal } from "@distri/functions/protocol/LiveService"
import { Client, Database, Mutation, Query, Service, TooManyCalls } from "../../src/index.ts"
import { keyDigest } from "@distri/rpc/base/keyDigest"
import { NotAuthorized } from "@distri/rpc/request/RpcError"
import * as Wire from "@distri/rpc/wire/Wire"
import { ada, Me, startNode, tagOf, test } from "../functions/users.ts"
import { clientAs, cloudKey, keyOf } from "../../../harness/callers.ts"
import { address, NodeServices, startClient } from "../../../harness/cloud.ts"
import { leaderOf, makeNetwork } from "../../../harness/network.ts"
import { long, onPostgres } from "../../../harness/tags.ts"

const limit = { calls: 5, per: "1 minute" } as const
const once = { calls: 1, per: "1 minute" } as const
const Text = Schema.String

class Login extends Service.make("Login", {
  payload: Schema.Struct({ email: Text }),
  repeat: "pure",
  limit: { ...limit, by: ({ email }) => email }
}) {}
class Mine extends Service.make("Mine", { user: Me, limit: once }) {}
class Shared extends Service.make("Shared", { limit: once }) {}
class Keyless extends Service.make("Keyless", { limit: { ...once, by: () => undefined! } }) {}
class Items extends Service.make("Items", { success: Schema.Int, stream: true, limit: once }) {}
class Look extends Query.make("Look", { user: Me, success: Schema.Int, limit: once }) {}
class Post extends Mutation.make("Post", { payload: Text, success: Schema.Int, limit: once }) {}

const ports = [7401, 7402, 7403]
const refused = "TooManyCalls"

const startCloud = Effect.fnUntraced(function* (size = 3) {
  const seen = { logins: 0, posts: 0, mayPost: Latch.makeUnsafe(true) }
  const handlers = Layer.mergeAll(
    Login.toLayer(() => Effect.sync(() => void seen.logins++)),
    Mine.toLayer(() => Effect.void),
    Shared.toLayer(() => Effect.void),
    Keyless.toLayer(() => Effect.void),
    Items.toLayer(() => Stream.make(1, 2, 3)),
    Look.toLayer(() => Effect.succeed(1)),
    Post.toLayer(() => Effect.map(seen.mayPost.await, () => ++seen.posts))
  )
  const group = RpcGroup.make(Login, Mine, Shared, Keyless, Items, Look, Post)
  const provide = Effect.provideContext(
    Context.add(yield* Layer.build(handlers), NodeServices, group as never)
  )
  const network = yield* makeNetwork
  const nodes = yield* provide(network.startAll(ports.slice(0, size)))
  const client = yield* startClient(ports.slice(0, size), size)
  const login = (email: string, port: number) =>
    Effect.isSuccess(client.call(Login, { email }, { node: address(port) }))
  /** How many of three calls through each node are admitted. */
  const admitted = (email: string, via = ports, concurrency = 1) =>
    Effect.forEach([...via, ...via, ...via], (port) => login(email, port), { concurrency }).pipe(
      Effect.map((all) => all.filter(Boolean).length)
    )
  const restart = (port: number) => provide(network.start(port, ports))
  return { admitted, client, login, network, nodes, restart, seen }
})

long(test)(
  "[RT1] admits exactly `calls` through three nodes, in turn or at once, until the first is `per` old",
  function* () {
    const { admitted, client, login, seen } = yield* startCloud()
    const odd = ["", "Ada", "ada ", "x".repeat(100_000)]
    yield* login("ada", 7401)
    yield* Effect.sleep("20 seconds")
    assert.equal(yield* admitted("ada"), 4)
    for (const email of odd) assert.equal(yield* admitted(email, ports, 9), 5)

    const error = yield* Effect.flip(client.call(Login, { email: "ada" }))
    assert.instanceOf(error, TooManyCalls)
    assert.closeTo(error.retryAfterMs, 39_000, 1000)
    assert.equal(seen.logins, 25)
    yield* Effect.sleep(error.retryAfterMs)
    assert.equal(yield* admitted("ada"), 1)
  }
)

test("[RT1] counts for each user and service, and calls without a user together", function* () {
  const { client } = yield* startCloud(1)
  const [mine, shared] = [client.call(Mine, undefined), client.call(Shared, undefined)]
  const calls = [ada(mine), ada(mine), Me.as({ id: "bob" })(mine), shared, ada(shared)]
  assert.deepEqual(yield* Effect.forEach(calls, tagOf), [
    undefined,
    refused,
    undefined,
    undefined,
    refused
  ])
  assert.equal(yield* tagOf(client.sendData(new Uint8Array(), "Shared")), refused)
  assert.equal(yield* tagOf(client.call(Keyless, undefined)), "ServiceFailed")
})

long(test)(
  "[RT1] a stream and a subscription are one call each, and a refused subscription recovers",
  function* () {
    const { client } = yield* startCloud(1)
    const items = tagOf(Stream.runCollect(client.stream(Items, undefined)))
    assert.deepEqual([yield* items, yield* items], [[1, 2, 3], refused])

    const first = ada(Stream.runHead(client.live!(Look, undefined)))
    yield* first
    assert.instanceOf(yield* Effect.flip(first), TooManyCalls)
    assert.equal(yield* tagOf(ada(client.call(Look, undefined))), refused)
    const { current } = yield* ada(client.subscribe!(Look, undefined, () => {}))
    yield* Effect.sleep("50 seconds")
    assert.equal(current()?._tag, "Failure")
    yield* Effect.sleep("25 seconds")
    assert.equal(current()?._tag, "Success")
  }
)

test("[RT2] without a majority, calls are answered at once, and each side keeps the limit", function* () {
  const { admitted, network } = yield* startCloud()
  yield* network.block(() => true)
  const [time, counts] = yield* Effect.timed(Effect.forEach(ports, (p) => admitted("a", [p, p])))
  assert.deepEqual(counts, [5, 5, 5])
  assert.isBelow(Duration.toMillis(time), 1000)

  yield* Effect.all([admitted("b", [7401]), network.block(() => false), Effect.sleep("15 seconds")])
  assert.equal(yield* admitted("b"), 2)
})

long(test)("[RT4] the counts outlast a restart of each node in turn", function* () {
  const { admitted, nodes, restart } = yield* startCloud()
  assert.equal(yield* admitted("ada"), 5)
  for (const { port, stop } of nodes) {
    yield* Effect.andThen(Effect.sleep(500), stop)
    const others = ports.filter((other) => other !== port)
    assert.deepEqual([yield* admitted("ada", others), yield* admitted(`${port}`, others)], [0, 5])
    yield* Effect.andThen(restart(port), Effect.sleep("2 seconds"))
    assert.deepEqual([yield* admitted("ada"), yield* admitted(`${port}`)], [0, 0])
  }
})

long(test)(
  "[RT3] a retry of a mutation gets its outcome: during the first attempt, after it, and on a node that lags",
  function* () {
    const { client, network, nodes, seen } = yield* startCloud()
    const post = (idempotencyKey: string, port: number, text = "hi") =>
      tagOf(client.call(Post, text, { idempotencyKey, node: address(port) }))
    yield* seen.mayPost.close
    const both = yield* Effect.forkChild(
      Effect.all([post("k", 7401), post("k", 7402)], { concurrency: 2 })
    )
    yield* Effect.andThen(Effect.sleep(200), seen.mayPost.open)
    const [first, second] = yield* Fiber.join(both)
    assert.isNumber(first)
    assert.equal(second, first)
    assert.deepEqual([yield* post("other", 7403), yield* post("k", 7403, "ho")], [refused, refused])

    // The retry is not counted, and nor is it refused once another call has taken the place.
    yield* Effect.sleep("1 minute")
    assert.equal(yield* post("k", 7403), first)
    const leader = yield* leaderOf(nodes)
    const { port } = nodes.find((node) => node !== leader)!
    const cutOff = network.block((from, to) => from === port || to === port)
    yield* cutOff
    const outcome = yield* post("late", leader.port)
    assert.isNumber(outcome)
    yield* client.call(Post, "", { node: address(port), timeout: 50 }).pipe(Effect.ignore)
    yield* Effect.forkChild(
      Effect.delay(
        network.block(() => false),
        50
      )
    )
    assert.equal(yield* post("late", port), outcome)
  }
)

const from = (ip: string) => RpcClient.withHeaders({ "distri-address": ip })

test("[RT10] counts by the address that a trusted caller names, and any other call by its caller", function* () {
  const Knock = Service.make("Knock", { user: Me.optional, limit: { ...once, by: "address" } })
  const Outer = Service.make("Outer", { success: Schema.Boolean })
  const handlers = Layer.merge(
    Knock.toLayer(() => Effect.void),
    Outer.toLayer(() => Client.use((own) => Effect.isSuccess(own.call(Knock, undefined))))
  )
  const logged: Array<string> = []
  const logger = Logger.layer([Logger.make(({ message }) => void logged.push(String(message)))])
  yield* Effect.provide(startNode(RpcGroup.make(Knock, Outer), handlers), logger)
  const knocks = Effect.fnUntraced(function* (name: string, ...ips: Array<string>) {
    const { call } = yield* clientAs(keyOf(name))
    return yield* Effect.forEach(ips, (ip) => from(ip)(Effect.isSuccess(call(Knock, undefined))))
  })
  const warnings = () => logged.filter((line) => line.includes("without an address")).length
  assert.deepEqual([yield* knocks("gateway", "a", "a", "b"), warnings()], [[true, false, true], 0])
  for (const name of ["script", "other"])
    assert.deepEqual(yield* knocks(name, "c", "d"), [true, false])
  const outer = (yield* clientAs(cloudKey)).call(Outer, undefined)
  assert.deepEqual([yield* from("e")(outer), yield* from("f")(outer), warnings()], [true, false, 1])
})

test("[RT11] several limits count apart: by address first, and then the shorter period", function* () {
  const Try = Mutation.make("Try", {
    payload: Text,
    limit: [
      { calls: 3, per: "1 day", by: (name) => name },
      { calls: 2, per: "1 minute", by: (name) => name },
      { calls: 9, per: "1 minute", by: (name) => name.toLowerCase() },
      { calls: 1, per: "1 minute", by: "address" }
    ]
  })
  const { context } = yield* startNode(
    RpcGroup.make(Try),
    Try.toLayer(() => Effect.void)
  )
  const { call } = yield* clientAs(keyOf("any"))
  const tries = (...ips: Array<string>) =>
    Effect.forEach(ips, (ip) => from(ip)(Effect.isSuccess(call(Try, "a"))))
  assert.deepEqual(yield* tries("a", "a", "a", "b", "c"), [true, false, false, true, false])
  yield* Effect.sleep("1 minute")
  assert.deepEqual(yield* tries("a", "b"), [true, false])

  // The key of a limit that stands alone, as 0.1.0 stores it.
  yield* Effect.sleep("1 second")
  const decide = yield* Effect.provideContext(Tallies.make(), context)
  assert.isAbove(
    yield* decide(keyDigest("Try", 60_000, "a"), { calls: 2, perMs: 60_000, id: "" }),
    0
  )
})

const startTallies = Effect.fnUntraced(function* (bounds?: typeof Tallies.bounds) {
  const { context } = yield* startNode(RpcGroup.make(), Layer.empty)
  const { current } = Context.get(context, Database).host!
  const decide = yield* Effect.provideContext(Tallies.make(bounds), context)
  const admits = (key: string, calls = 1) =>
    Effect.map(decide(key.padEnd(22), { calls, perMs: 60_000, id: "" }), (ms) => ms === 0)
  const stored = () => Tree.get(current().collections, Tallies.collection)?.documents.size ?? 0
  return { admits, current, stored }
})

test("[RT5] a flood of keys is bounded in memory, in the database and in the log, and frees no busy key", function* () {
  const bounds = { keysMax: 500, documentsMax: 200, bytesMax: 1e6 }
  const { admits, current, stored } = yield* startTallies(bounds)
  const before = current().index
  for (let key = 0; key < 2000; key += 1) {
    assert.isTrue(yield* admits(`${key}`))
    if (key >= 600 && key % 100 === 0) assert.equal(yield* admits("busy"), key === 600)
  }
  yield* Effect.sleep("2 seconds")
  assert.equal(stored(), 200)
  assert.isAtMost(current().index - before, 5)
  // Stored, forgotten, and in memory.
  assert.deepEqual(yield* Effect.forEach(["0", "700", "1999"], (key) => admits(key)), [
    false,
    true,
    false
  ])
  yield* Effect.sleep("62 seconds")
  assert.equal(stored(), 0)
})

test("keeps the count when `calls` changes", function* () {
  const { admits } = yield* startTallies()
  const answers = yield* Effect.forEach([2, 2, 2, 3, 3, 1], (calls) => admits("ada", calls))
  assert.deepEqual(answers, [true, true, false, true, false, false])
})

onPostgres(test)(
  "[RT1] [RT4] a count is stored, and limits a node that has not seen its calls",
  function* () {
    const { context } = yield* startNode(RpcGroup.make(), Layer.empty)
    const { current } = Context.get(context, Database).host!
    const decideAfresh = Effect.flatMap(Effect.provideContext(Tallies.make(), context), (decide) =>
      decide("ada".padEnd(22), { calls: 1, perMs: 86_400_000, id: "" })
    )
    assert.equal(yield* decideAfresh, 0)
    const isStored = () => Tree.get(current().collections, Tallies.collection)?.documents.size === 1
    yield* Effect.repeat(Effect.sleep(50), { until: isStored })
    assert.isAbove(yield* decideAfresh, 0)
  }
)

it("[RT6] is sent as the NotAuthorized of earlier releases, in both protocols and to a subscriber", () => {
  const error = new TooManyCalls({ service: "Login", retryAfterMs: 1500 })
  const sent = new NotAuthorized({
    service: "Login",
    reason: "too many calls; try again in 1500 ms"
  })
  const load = { inFlight: 0, queued: 0, meanMs: 0, log: "", version: 0 }
  const [bytes, released] = [error, sent].map((refusal) =>
    Wire.encodeReply(1, { outcome: "refused", size: 0, load, refusal }).slice()
  )
  assert.deepEqual(bytes, released)
  assert.deepNestedInclude(Wire.decode(bytes!), {
    "success.head.refusal.retryAfterMs": 1500
  })
  assert.deepEqual(JSON.parse(refusal(error).json), { ...Schema.encodeSync(NotAuthorized)(sent) })
})

it.each([
  [5, "needs both calls and per"],
  [[limit, null], "needs both calls and per"],
  [[limit, { ...limit, by: "ip" }], `"address"`],
  [{ calls: 5 }, "needs both calls and per"],
  [{ ...limit, calls: 0 }, "a whole number from 1"],
  [{ ...limit, per: "1 minut" }, `such as "1 minute"`],
  [{ ...limit, per: Infinity }, "up to a year"],
  [{ ...limit, by: "email" }, "a function such as"],
  [{ ...limit, key: () => "" }, `did you mean "by"`],
  [{ ...limit, burst: 3 }, `no option "burst"`]
])("refuses the limit %j", (limit, cure) => {
  for (const { make } of [Service, Query, Mutation])
    assert.throws(() => (make as Function)("Login", { limit }), cure)
})
