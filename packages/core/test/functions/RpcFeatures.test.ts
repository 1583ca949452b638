/** The list of Effect's RPC features in docs/guides/services.md, item by item. Middleware has a file of its own. */
import { assert, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as PrimaryKey from "effect/PrimaryKey"
import * as Queue from "effect/Queue"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import * as RpcSchema from "effect/rpc/RpcSchema"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Tracer from "effect/Tracer"
import { Client, MemoryTransport, Mutation, Query, Service } from "../../src/index.ts"
import { clientAs, cloudKey } from "../../../harness/callers.ts"
import { address } from "../../../harness/cloud.ts"
import { json, parse, startNode, tagOf, test } from "./users.ts"

/** Starts a node with these services, and returns a client. */
const serve = <Rpcs extends Rpc.Any>(
  group: RpcGroup.RpcGroup<Rpcs>,
  handlers: Record<
    string,
    (payload: any, options: Parameters<Rpc.Handler<string>["handler"]>[1]) => unknown
  >
) =>
  Effect.andThen(
    startNode(
      group,
      group.toLayer(handlers as never) as Layer.Layer<Rpc.ToHandler<Rpcs>>
    ) as Effect.Effect<unknown, unknown>,
    clientAs(cloudKey)
  )

const messageOf = <R>(effect: Effect.Effect<unknown, unknown, R>) =>
  Effect.map(Effect.exit(effect), (exit) =>
    Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "it was accepted"
  )

const logTo = (lines: Array<string>) =>
  Effect.provide(
    Logger.layer([
      Logger.make(({ cause, message }) => lines.push(`${message} ${Cause.pretty(cause)}`))
    ])
  )

test("[OP3] Rpc.uninterruptible outlasts a timeout and a cancellation, with its later calls", function* () {
  const steps: Array<string> = []
  const [Transfer, Credit] = [Service.make("Transfer"), Service.make("Credit")]
  const transfer = Effect.gen(function* () {
    steps.push("debit")
    yield* Effect.sleep("2 seconds")
    yield* Effect.orDie((yield* Client).call(Credit, undefined))
  })
  const { call } = yield* serve(RpcGroup.make(Transfer, Credit), {
    Transfer: () => Rpc.uninterruptible(transfer),
    Credit: () => Effect.sync(() => void steps.push("credit"))
  })
  assert.equal(yield* tagOf(call(Transfer, undefined, { timeout: 1000 })), "DeadlineExceeded")
  yield* Effect.timeoutOption(call(Transfer, undefined), 100)
  yield* Effect.sleep("3 seconds")
  assert.deepStrictEqual(steps, ["debit", "debit", "credit", "credit"])
})

test("[OP3] Rpc.uninterruptible is refused for a stream, before the stream runs", function* () {
  const lines: Array<string> = []
  const Count = Service.make("Count", { success: Schema.Int, stream: true })
  const handlers = { Count: () => Rpc.uninterruptible(Stream.make(1)) }
  const { stream } = yield* logTo(lines)(serve(RpcGroup.make(Count), handlers))
  assert.equal(yield* tagOf(Stream.runCollect(stream(Count, undefined))), "ServiceFailed")
  assert.include(lines.join(), "returned Rpc.uninterruptible")
})

test("[OP3] Rpc.fork runs outside the limit of concurrency, which holds for the other calls", function* () {
  const Work = Service.make("Work", {
    payload: Schema.Boolean,
    success: Schema.Int,
    concurrency: 1
  })
  let running = 0
  const work = Effect.suspend(() => Effect.as(Effect.sleep(100), ++running)).pipe(
    Effect.ensuring(Effect.sync(() => running--))
  )
  const { call } = yield* serve(RpcGroup.make(Work), {
    Work: (forks) => (forks ? Rpc.fork(work) : work)
  })
  const three = (forks: boolean) =>
    Effect.all(
      [1, 2, 3].map(() => call(Work, forks)),
      { concurrency: 3 }
    )
  assert.sameMembers(yield* three(true), [1, 2, 3])
  assert.deepStrictEqual(yield* three(false), [1, 1, 1])
})

test("[OP3] a Deferred is awaited, outside the limit of concurrency", function* () {
  const Ask = Service.make("Ask", { success: Schema.Int, error: Schema.String, concurrency: 1 })
  const pending = [Deferred.makeUnsafe<number, string>(), Deferred.makeUnsafe<number, string>()]
  let asked = 0
  const { call } = yield* serve(RpcGroup.make(Ask), {
    Ask: () => Effect.succeed(pending[asked++]!)
  })
  const both = yield* Effect.forkChild(
    Effect.all(
      [1, 2].map(() => Effect.exit(call(Ask, undefined))),
      { concurrency: 2 }
    )
  )
  yield* Effect.sleep("1 second")
  assert.equal(asked, 2)
  yield* Effect.all([Deferred.succeed(pending[0]!, 5), Deferred.fail(pending[1]!, "no")])
  assert.sameDeepMembers(yield* Fiber.join(both), [Exit.succeed(5), Exit.fail("no")])
})

const pay = (amount: number) =>
  amount > 9 ? Effect.fail("too much") : Effect.succeed({ name: "ada", secret: "1234" })

test("[OP3] calls by name follow setPayload, setSuccess, setError and prefix, also with the option bytes", function* () {
  const name = { name: Schema.String }
  const options = {
    payload: Schema.Number,
    success: Schema.Struct({ ...name, secret: Schema.String })
  }
  const bytes = {
    decode: (data: Uint8Array) => Effect.succeed(parse(data) as number),
    encode: (value: unknown) => Effect.succeed(json(value))
  }
  const change = (service: Rpc.Rpc<string, any, any, any, any>) =>
    service
      .annotateMerge(Context.empty())
      .setPayload(Schema.Number.check(Schema.isGreaterThan(0)))
      .setSuccess(Schema.Struct(name))
      .setError(Schema.String)
  const group = RpcGroup.make(
    change(Service.make("Default", options) as never),
    change(Service.make("Own", { ...options, bytes }) as never)
  ).prefix("shop.")
  const { sendData } = yield* serve(group, { "shop.Default": pay, "shop.Own": pay })
  for (const service of group.requests.keys()) {
    assert.equal(yield* tagOf(sendData(json(-5), service)), "InvalidPayload")
    assert.deepStrictEqual(parse(yield* sendData(json(5), service)), { name: "ada" })
    assert.propertyVal(yield* Effect.flip(sendData(json(10), service)), "error", "too much")
  }
})

it("[OP3] a query or mutation keeps its name and schemas", () => {
  assert.throws(
    () => Query.make("Read").setSuccess(Schema.String),
    "setSuccess cannot change the query Read"
  )
  assert.throws(
    () => RpcGroup.make(Mutation.make("Pay")).prefix("a."),
    "prefix cannot change the mutation Pay"
  )
})

test("[OP3] a handler gets the annotations, its primary key, and the ids of its request and connection", function* () {
  const Label = Context.Reference("Label", { defaultValue: () => "" })
  const Get = Rpc.make("Get", {
    payload: { id: Schema.String },
    success: Schema.String,
    primaryKey: ({ id }) => `key-${id}`
  })
  const { call } = yield* serve(RpcGroup.make(Get).annotateRpcs(Label, "label"), {
    Get: (payload, { client, requestId, rpc }) =>
      Effect.succeed(
        [
          Context.get(rpc.annotations, Label),
          PrimaryKey.value(payload as never),
          client.id,
          requestId
        ].join()
      )
  })
  const ask = (ask: typeof call) =>
    Effect.map(ask(Get, Get.payloadSchema.make({ id: "a" })), (text) => text.split(","))
  const [first, second, other] = yield* Effect.all([
    ask(call),
    ask(call),
    ask((yield* clientAs(cloudKey)).call)
  ])
  assert.deepStrictEqual(second.slice(0, 3), ["label", "key-a", first[2]])
  assert.notEqual(second[3], first[3])
  assert.notEqual(other[2], first[2])
  assert.throws(() => Service.make("Get", { primaryKey: String } as never), "idempotencyKey")
})

test("[OP3] a handler may return a queue, and sees ClientAbort if its caller cancels", function* () {
  const [Count, Wait] = [
    Service.make("Count", { success: Schema.Int, stream: true }),
    Service.make("Wait")
  ]
  const queue = yield* Queue.unbounded<number, Cause.Done>()
  yield* Effect.andThen(Queue.offerAll(queue, [1, 2]), Queue.end(queue))
  const aborts: Array<boolean> = []
  const record = (cause: Cause.Cause<never>) =>
    Effect.sync(() =>
      aborts.push(Cause.annotations(cause).mapUnsafe.has(RpcSchema.ClientAbort.key))
    )
  const { call, stream } = yield* serve(RpcGroup.make(Count, Wait), {
    Count: () => Effect.succeed(queue),
    Wait: () => Effect.onError(Effect.never, record)
  })
  assert.deepStrictEqual(yield* Stream.runCollect(stream(Count, undefined)), [1, 2])
  yield* Effect.timeoutOption(call(Wait, undefined), 100)
  yield* Effect.sleep(100)
  assert.deepStrictEqual(aborts, [true])
})

test("[OP3] Rpc.TracingEnabled selects the sides that make a span", function* () {
  const spans: Array<string> = []
  const tracer = Tracer.make({
    span: (options) => {
      if (options.name !== "root") spans.push(`${options.name} at ${options.kind}`)
      return new Tracer.NativeSpan(options)
    }
  })
  const services = (["both", "client", "server", "none"] as const).map((sides) =>
    Service.make(sides).annotate(Rpc.TracingEnabled, sides)
  )
  const handlers = Object.fromEntries(services.map(({ _tag }) => [_tag, () => Effect.void]))
  yield* Effect.gen(function* () {
    const { call } = yield* serve(RpcGroup.make(...services), handlers)
    yield* Effect.withSpan(
      Effect.forEach(services, (each) => call(each as never, undefined as never)),
      "root"
    )
  }).pipe(Effect.withTracer(tracer))
  assert.deepStrictEqual(spans, [
    "both at client",
    "both at server",
    "client at client",
    "server at server"
  ])
})

test("[OP3] Rpc.ParseOptions and a schema for defects are refused by a node and by a client", function* () {
  const { call } = yield* clientAs(cloudKey)
  for (const [service, name] of [
    [
      Rpc.make("Do").annotate(Rpc.ParseOptions, { onExcessProperty: "error" }),
      "Rpc.ParseOptions with onExcessProperty"
    ],
    [Rpc.make("Do", { defect: Schema.Defect({ includeStack: true }) }), "the option defect"]
  ] as const) {
    assert.include(yield* messageOf(serve(RpcGroup.make(service), { Do: () => Effect.void })), name)
    assert.include(yield* messageOf(call(service, undefined)), name)
  }
})

test("[OP3] RpcMiddleware.layerClient is refused for a call, and named when a client starts", function* () {
  class Auth extends RpcMiddleware.Service<Auth>()("Auth") {}
  const Guarded = Service.make("Guarded", { middleware: [Auth] })
  const half = RpcMiddleware.layerClient(Auth, ({ next, request }) => next(request))
  const call = Client.use((client) => client.call(Guarded, undefined))
  const client = Layer.provide(
    Client.layer({ seeds: [address(7401)] }),
    MemoryTransport.layerAs(cloudKey)
  )
  const lines: Array<string> = []
  const inLayer = logTo(lines)(Effect.provide(call, Layer.provide(client, half)))
  const inCaller = Effect.provide(Effect.provide(call, half), client)
  for (const refused of [inLayer, inCaller])
    assert.include(yield* messageOf(refused), "Auth has an RpcMiddleware.layerClient")
  assert.include(lines.join(), "Auth has an RpcMiddleware.layerClient")
})
