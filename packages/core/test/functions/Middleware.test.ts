/** Effect's middleware, on services and on groups. */
import { assert, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcClient from "effect/rpc/RpcClient"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import {
  Client,
  Collection,
  db,
  DbRead,
  Mutation,
  Query,
  Service,
  ServiceError
} from "../../src/index.ts"
import { clientAs, cloudKey } from "../../../harness/callers.ts"
import {
  ada,
  Denied,
  json,
  Me,
  parse,
  startNode,
  tagOf,
  Tenancy,
  tenancy,
  Tenant,
  test
} from "./users.ts"

const text = { success: Schema.String }
const inAcme = RpcClient.withHeaders({ Tenant: "acme" })
const connect = Effect.flatMap(clientAs(cloudKey), (client) =>
  Effect.provideService(Client, Client, client)
)

class Outer extends RpcMiddleware.Service<Outer>()("Outer") {}
class Inner extends RpcMiddleware.Service<Inner>()("Inner") {}
class Counters extends Collection.make("counters", {
  document: Schema.Struct({ _id: Schema.String, count: Schema.Int }),
  open: true
}) {}

test("[FN12] middleware gets the headers of calls and streams, provides services, and fails with its error", function* () {
  class Where extends Service.make("Where", { ...text, middleware: [Tenancy] }) {}
  class Places extends Service.make("Places", { ...text, stream: true }).middleware(Tenancy) {}
  const handlers = Layer.mergeAll(
    tenancy,
    Where.toLayer(() => Tenant),
    Places.toLayer(() => Stream.fromEffect(Tenant))
  )
  yield* startNode(RpcGroup.make(Where, Places), handlers)
  const { call, sendData, stream } = yield* connect
  const places = Stream.runCollect(stream(Places, undefined))
  assert.equal(yield* inAcme(call(Where, undefined)), "acme")
  assert.deepEqual(yield* inAcme(places), ["acme"])
  assert.equal(parse(yield* inAcme(sendData(json(null), "Where"))), "acme")
  assert.instanceOf(yield* Effect.flip(call(Where, undefined)), Denied)
  assert.instanceOf(yield* Effect.flip(places), Denied)
})

test("[FN12] middleware runs once for each request, after the check of the user and outside the transaction", function* () {
  const events: Array<string> = []
  const record =
    (name: string) =>
    <A, E, R>(effect: Effect.Effect<A, E, R>) =>
      Effect.gen(function* () {
        const [user, reader] = [
          yield* Effect.serviceOption(Me),
          yield* Effect.serviceOption(DbRead)
        ]
        events.push(`${name}: user ${user._tag}, db ${reader._tag}`)
        return yield* effect
      })
  class Next extends Mutation.make("Next", { user: Me, middleware: [Inner] }).middleware(Outer) {}
  class Count extends Query.make("Count", { success: Schema.Int, user: Me }).middleware(Outer) {}
  const counters = db(Counters)
  let attempts = 0
  const handlers = Layer.mergeAll(
    Layer.succeed(Outer, record("outer")),
    Layer.succeed(Inner, record("inner")),
    Next.toLayer(function* () {
      attempts += 1
      const { count } = yield* counters.getOrFail("a")
      yield* Effect.sleep(10)
      yield* counters.update("a", { set: { count: count + 1 } })
    }),
    Count.toLayer(() => Effect.map(counters.getOrFail("a"), ({ count }) => count))
  )
  yield* startNode(RpcGroup.make(Next, Count), handlers)
  const client = yield* connect
  yield* client.collection(Counters).create
  yield* client.collection(Counters).add({ _id: "a", count: 0 })
  assert.equal(yield* tagOf(client.call(Next, undefined)), "NotAuthorized")
  assert.deepEqual(events, [])

  const next = ada(client.call(Next, undefined))
  yield* client.live(Count, undefined).pipe(
    Stream.tap(({ value }) =>
      value === 0 ? Effect.all([next, next], { concurrency: 2 }) : Effect.void
    ),
    Stream.takeUntil(({ value }) => value === 2),
    Stream.runDrain,
    ada
  )
  assert.isAbove(attempts, 2, "a conflict repeats the handler")
  const [outer, inner] = ["outer: user Some, db None", "inner: user Some, db None"]
  assert.deepEqual(events, [outer, outer, inner, outer, inner])
})

test("[FN12] a group's middleware guards calls, streams and subscriptions, and its error reaches every caller", function* () {
  class Plain extends Service.make("Plain", text) {}
  class Items extends Service.make("Items", { ...text, stream: true }) {}
  class Fixed extends Query.make("Fixed", text) {}
  const ok = Effect.succeed("ok")
  const handlers = Layer.mergeAll(
    tenancy,
    Plain.toLayer(() => ok),
    Items.toLayer(() => Stream.make("ok")),
    Fixed.toLayer(() => ok)
  )
  yield* startNode(RpcGroup.make(Plain, Items, Fixed).middleware(Tenancy), handlers)
  const { call, live, stream } = yield* connect
  const attempts: ReadonlyArray<Effect.Effect<unknown, unknown>> = [
    call(Plain, undefined),
    call(Fixed, undefined),
    Stream.runHead(stream(Items, undefined)),
    Stream.runHead(live(Fixed, undefined))
  ]
  for (const attempt of attempts) {
    yield* inAcme(attempt)
    const error = yield* Effect.flip(attempt)
    assert.instanceOf(error, ServiceError)
    assert.deepEqual((error as ServiceError).error, { _tag: "Denied", why: "no tenant" })
  }
  assert.instanceOf(yield* Effect.flip(call(Plain.middleware(Tenancy), undefined)), Denied)
  assert.instanceOf(
    yield* Effect.flip(Stream.runHead(live(Fixed.middleware(Tenancy), undefined))),
    Denied
  )
})

test("a node does not start without the layer of a middleware, or with one that needs the client", function* () {
  class Signed extends RpcMiddleware.Service<Signed>()("Signed", { requiredForClient: true }) {}
  class Ping extends Service.make("Ping") {}
  const ping = Ping.toLayer(() => Effect.void) as Layer.Layer<any>
  for (const [middleware, words] of [
    [Outer, "Ping has the middleware Outer: provide its layer"],
    [Signed, "the middleware Signed of Ping has requiredForClient"]
  ] as const) {
    // Only the node can check a plain `Rpc`.
    const group = RpcGroup.make(Rpc.make("Ping")).middleware(middleware)
    const exit = yield* Effect.exit(startNode(group, ping) as Effect.Effect<unknown>)
    assert.include(Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "", words)
    yield* Effect.sleep("1 second")
  }
  assert.throws(() => Ping.middleware(Signed), "requiredForClient")
})

const complete = (layer: Layer.Layer<never>) => layer

it("a service keeps its kind, its methods and their types with a middleware", () => {
  const Where = Query.make("Where", text).middleware(Tenancy).middleware(Outer)
  assert.equal(Service.optionsOf(Where).kind, "query")
  assert.isFunction(Where.run)
  assert.equal(Where.middlewares.size, 2)
  complete(
    Mutation.make("Move", text)
      .middleware(Tenancy)
      .toLayer(() => Tenant)
  )
  // @ts-expect-error A shared run does not get what a middleware provides.
  complete(Where.toLayer(() => Tenant))
  const error: Denied extends Service.Error<typeof Where> ? true : false = true
  assert.isTrue(error)
})

test("[FN12] a handler runs a query of a group with middleware only if its request has passed that", function* () {
  class Secret extends Query.make("Secret", text) {}
  class Relay extends Query.make("Relay", text) {}
  const outer = [
    Query.make("InsideQuery", text),
    Mutation.make("InsideMutation", text),
    Query.make("OutsideQuery", text),
    Mutation.make("OutsideMutation", text)
  ] as const
  const [a, b, c, d] = outer
  const group = RpcGroup.make(Secret, a, b).middleware(Tenancy).merge(RpcGroup.make(c, d))
  const relay = () => Relay.run()
  const layer = Layer.mergeAll(
    tenancy,
    Secret.toLayer(() => Effect.succeed("secret")),
    Relay.toLayer(() => Secret.run()),
    a.toLayer(relay),
    b.toLayer(relay),
    c.toLayer(relay),
    d.toLayer(relay)
  )
  yield* startNode(group, layer)
  const { call } = yield* clientAs(cloudKey)
  const outcomes = yield* Effect.forEach(outer, (service) =>
    tagOf(inAcme(call(service, undefined)))
  )
  assert.deepEqual(outcomes, ["secret", "secret", "ServiceFailed", "ServiceFailed"])
})
