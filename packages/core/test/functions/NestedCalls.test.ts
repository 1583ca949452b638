/** The `Client` that a node provides to its handlers. */
import { assert } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Tracer from "effect/Tracer"
import {
  Client,
  CloudNode,
  Collection,
  CurrentRequest,
  Database,
  db,
  MemoryTransport,
  Mutation,
  PeerIdentity,
  Query,
  redirect,
  Service,
  timeLeft,
  Transport,
  User
} from "../../src/index.ts"
import { clientAs, cloudKey, keyOf } from "../../../harness/callers.ts"
import { address, NodeServices, Services, startClient } from "../../../harness/cloud.ts"
import { leaderOf, makeNetwork } from "../../../harness/network.ts"
import { ada, json, Me, myId, type Needs, parse, startNode, tagOf, test } from "./users.ts"

const text = { success: Schema.String }
class Inner extends Service.make("Inner", { ...text, callers: "nodes" }) {}
class Open extends Service.make("Open", text) {}
class Outer extends Service.make("Outer", { ...text, payload: Schema.String }) {}
class Counters extends Collection.make("counters", {
  document: Schema.Struct({ _id: Schema.String, count: Schema.Int }),
  open: true
}) {}

const caller = PeerIdentity.useSync(({ _tag }) => _tag)
const callees = Layer.merge(
  Inner.toLayer(() => caller),
  Open.toLayer(() => caller)
)
const forward = (name: string) =>
  Client.use(({ call, sendData }) =>
    name === "by name"
      ? tagOf(Effect.map(sendData(json(null), "Inner"), (reply) => String(parse(reply))))
      : tagOf(call(name === "Inner" ? Inner : Open, undefined))
  )
const all = RpcGroup.make(Inner, Open, Outer)
const handlers = Layer.merge(callees, Outer.toLayer(forward))

test("a handler calls as its node, which it reaches without a socket", function* () {
  const transport = Context.get(yield* Layer.build(MemoryTransport.layerAs(cloudKey)), Transport)
  let dials = 0
  const dial: typeof transport.dial = (to) => (dials++, transport.dial(to))
  const node = Layer.provide(CloudNode.layer(all, { listen: address(7401) }), handlers)
  yield* Effect.provideService(Layer.build(node), Transport, { ...transport, dial })
  const { call } = yield* clientAs(keyOf("shop"))
  assert.equal(yield* call(Open, undefined), "Client")
  assert.equal(yield* tagOf(call(Inner, undefined)), "ServiceNotFound")
  for (const name of ["Inner", "Open", "by name"]) {
    assert.equal(yield* call(Outer, name), "Node")
    yield* Effect.sleep("30 seconds")
  }
  assert.equal(dials, 0)
})

test("a handler reaches the services of other nodes, and learns at once that none offers one", function* () {
  const seeds = [7401, 7402].map(address)
  const [, other] = yield* Effect.all(
    [
      startNode(RpcGroup.make(Outer), Outer.toLayer(forward), { seeds }),
      startNode(RpcGroup.make(Inner), callees, { seeds, listen: address(7402) })
    ],
    { concurrency: 2 }
  )
  const { call } = yield* clientAs(keyOf("shop"))
  assert.equal(yield* call(Outer, "Inner"), "Node")
  assert.equal(yield* call(Outer, "Open", { timeout: 500 }), "ServiceNotFound")
  yield* other.stop
})

test("[FN11] a nested call carries the user, the deadline, the trace and the version seen", function* () {
  class Report extends Service.make("Report", {
    success: Schema.Array(Schema.Json),
    user: Me,
    callers: "nodes"
  }) {}
  class Ask extends Service.make("Ask", { success: Schema.Array(Schema.Json), user: Me }) {}
  const traceId = Effect.map(Effect.orDie(Effect.currentSpan), (span) => span.traceId)
  const isShort = Effect.map(timeLeft, (left) => Duration.toMillis(left) <= 2000)
  const seen = CurrentRequest.useSync((request) => request.seen)
  const layer = Layer.merge(
    Report.toLayer(() => Effect.all([myId, isShort, traceId, seen])),
    Ask.toLayer(() => Client.use(({ call }) => Effect.orDie(call(Report, undefined))))
  )
  yield* Effect.gen(function* () {
    yield* startNode(RpcGroup.make(Report, Ask), layer)
    const client = yield* clientAs(keyOf("gateway"))
    yield* client.collection(Counters).create
    const { version } = yield* client.collection(Counters).add({ _id: "a", count: 0 })
    const ask = Effect.all([ada(client.call(Ask, undefined, { timeout: 2000 })), traceId])
    const [report, trace] = yield* Effect.withSpan(ask, "test")
    assert.deepEqual(report, ["ada", true, trace, version])
  }).pipe(Effect.withTracer(Tracer.make({ span: (options) => new Tracer.NativeSpan(options) })))
})

test("[DB10] a session read of a handler has what its caller has seen, on a node that lags", function* () {
  class Peek extends Service.make("Peek", { success: Schema.Boolean, repeat: "read" }) {}
  const peek = Peek.toLayer(() =>
    Client.use(({ collection }) =>
      collection(Counters)
        .get("a", { consistency: "session" })
        .pipe(Effect.map(Option.isSome), Effect.orDie)
    )
  )
  const ports = [7401, 7402, 7403]
  const network = yield* makeNetwork
  const nodes = yield* network
    .startAll(ports, { collections: [Counters] })
    .pipe(
      Effect.provideContext(yield* Layer.build(peek)),
      Effect.provideService(NodeServices, Services.add(Peek) as never)
    )
  const leader = yield* leaderOf(nodes)
  const { port } = nodes.find((node) => node !== leader)!
  const [writer, other] = [yield* startClient([leader.port], 1), yield* startClient([port], 1)]
  const peekOf = ({ call }: typeof writer) => call(Peek, undefined, { node: address(port) })
  assert.isFalse(yield* Effect.delay(peekOf(other), "1 second"))
  yield* network.block((from, to) => (from === port) !== (to === port))
  yield* writer.collection(Counters).add({ _id: "a", count: 0 })
  yield* Effect.forkScoped(
    Effect.delay(
      network.block(() => false),
      "1 second"
    )
  )
  const [, found] = yield* Effect.all([peekOf(other), peekOf(writer)], { concurrency: 2 })
  assert.isTrue(found)
})

test("a draining node serves the calls of its own handlers, and no others", function* () {
  const slow = Outer.toLayer((name) => Effect.delay(forward(name), "1 second"))
  const { stop } = yield* startNode(all, Layer.merge(callees, slow))
  const { call } = yield* clientAs(keyOf("shop"))
  const calls = yield* Effect.forkScoped(
    Effect.all([call(Outer, "Inner"), call(Outer, "Open")], { concurrency: 2 })
  )
  yield* Effect.sleep(500)
  const stopping = yield* Effect.forkScoped(stop)
  yield* Effect.sleep(100)
  assert.isFalse(yield* Effect.isSuccess(call(Open, undefined, { timeout: 200 })))
  assert.deepEqual(yield* Fiber.join(calls), ["Node", "Node"])
  yield* Fiber.join(stopping)
})

test("handlers that wait for nested calls do not fill the connection that those need", function* () {
  class Chain extends Service.make("Chain", { payload: Schema.Int, success: Schema.Int }) {}
  const chain = Chain.toLayer((left) =>
    left === 0 ? Effect.succeed(0) : Client.use(({ call }) => Effect.orDie(call(Chain, left - 1)))
  )
  yield* startNode(RpcGroup.make(Chain), chain, { limits: { connectionMax: 2 } })
  assert.equal(yield* (yield* clientAs(cloudKey)).call(Chain, 5, { timeout: 2000 }), 0)
})

test("a retried keyed call repeats none of its nested mutations, in whatever order it makes them", function* () {
  class Inc extends Mutation.make("Inc", { payload: Schema.String, callers: "nodes" }) {}
  class Count extends Query.make("Count", { payload: Schema.String, success: Schema.Int }) {}
  class Both extends Service.make("Both", { success: Schema.Array(Schema.Int), repeat: "keyed" }) {}
  let runs = 0
  const layer = Layer.mergeAll(
    Inc.toLayer((id) =>
      Effect.asVoid(db(Counters).update(id, { inc: { count: 1 } }, { upsert: true }))
    ),
    Count.toLayer((id) => Effect.map(db(Counters).getOrFail(id), ({ count }) => count)),
    Both.toLayer(
      Effect.fnUntraced(function* () {
        const client = yield* Client
        for (const id of ++runs === 1 ? "aab" : "baa") yield* client.call(Inc, id)
        if (runs === 1) return yield* redirect("try again", { started: true })
        const live = yield* Stream.runCollect(Stream.take(client.live(Count, "a"), 1))
        return [live[0]!.value, yield* client.collection(Counters).count({ count: 1 })]
      }, Effect.orDie)
    )
  )
  const { context } = yield* startNode(RpcGroup.make(Inc, Count, Both), layer, {
    database: "nodes"
  })
  const { call } = yield* clientAs(keyOf("shop"))
  assert.deepEqual([yield* call(Both, undefined), runs], [[2, 1], 2])
  assert.deepEqual(yield* call(Both, undefined), [4, 0], "another call has other keys")
  assert.equal(yield* Context.get(context, Database).documents.count("counters"), 2)
})

test("[FN3] a retry repeats no nested mutation if only the role of its user has changed", function* () {
  class Member extends User.make(
    "Member",
    Schema.Struct({ id: Schema.String, role: Schema.String })
  ) {}
  class Record extends Mutation.make("Record", { success: Schema.Int, user: Member }) {}
  class Pay extends Service.make("Pay", { success: Schema.Int, user: Member, repeat: "keyed" }) {}
  let records = 0
  const layer = Layer.merge(
    Record.toLayer(() => Effect.sync(() => ++records)),
    Pay.toLayer(() => Client.use(({ call }) => Effect.orDie(call(Record, undefined))))
  )
  yield* startNode(RpcGroup.make(Record, Pay), layer)
  const { call } = yield* clientAs(cloudKey)
  const pay = (id: string, role: string) =>
    call(Pay, undefined, { idempotencyKey: "k" }).pipe(Member.as({ id, role }))
  const outcomes = yield* Effect.all([
    pay("ada", "admin"),
    pay("ada", "guest"),
    pay("bob", "guest")
  ])
  assert.deepEqual(outcomes, [1, 1, 2])
})

test("[FN3] two services that are called with one key do not share their nested mutations", function* () {
  class Ticket extends Mutation.make("Ticket", { success: Schema.Int }) {}
  class Reserve extends Service.make("Reserve", { success: Schema.Int, repeat: "keyed" }) {}
  class Ship extends Service.make("Ship", { success: Schema.Int, repeat: "keyed" }) {}
  let tickets = 0
  const draw = () => Client.use(({ call }) => Effect.orDie(call(Ticket, undefined)))
  const ticket = Ticket.toLayer(() => Effect.sync(() => ++tickets))
  const layer = Layer.mergeAll(ticket, Reserve.toLayer(draw), Ship.toLayer(draw))
  yield* startNode(RpcGroup.make(Ticket, Reserve, Ship), layer)
  const { call } = yield* clientAs(cloudKey)
  const outcomes = yield* Effect.forEach([Reserve, Ship, Reserve], (service) =>
    call(service, undefined, { idempotencyKey: "order-1" })
  )
  assert.deepEqual(outcomes, [1, 2, 1])
})

test("a program's own client keeps its identity, and has the node's rights only with the node's key", function* () {
  const own = Client.layer({ seeds: [address(7401)] })
  for (const [client, expected] of [
    [own, ["Cloud", "Node", "ServiceNotFound"]],
    [
      Layer.provide(own, MemoryTransport.layerAs(keyOf("shop"))),
      ["Client", "ServiceNotFound", "ServiceNotFound"]
    ]
  ] as const) {
    const provided: Layer.Layer<Client, unknown, Needs> = client
    const { stop } = yield* startNode(all, Layer.provide(Layer.fresh(handlers), provided))
    const { call } = yield* clientAs(keyOf("page"))
    yield* Effect.sleep("2 seconds")
    const outcomes = yield* Effect.forEach(["Open", "Inner", "by name"], (name) =>
      call(Outer, name)
    )
    assert.deepEqual(outcomes, [...expected])
    yield* stop
  }
})
