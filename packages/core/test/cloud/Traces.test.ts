import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Tracer from "effect/Tracer"
import { Client } from "../../src/Client.ts"
import { CloudNode } from "../../src/CloudNode.ts"
import { Database } from "@distri/database/node/Database"
import * as Service from "@distri/rpc/service/Service"
import * as Tracing from "@distri/rpc/wire/Tracing"
import * as Wire from "@distri/rpc/wire/Wire"
import { simulated } from "../../../harness/simulated.ts"
import {
  address,
  Base,
  Broken,
  Held,
  Length,
  Services,
  startClient
} from "../../../harness/cloud.ts"

/** Passes through the nodes at these ports, then adds a document. */
class Relay extends Service.make("Relay", { payload: Schema.Array(Schema.Int) }) {}
class Ticks extends Service.make("Ticks", { success: Schema.Int, stream: true }) {}
class Sum extends Service.make("Sum", {
  payload: Service.input(Schema.Int),
  success: Schema.Int
}) {}
class HasSpan extends Service.make("HasSpan", { success: Schema.Boolean }) {}

const add = { _tag: "AddDocument", collection: "notes", document: {} } as const

const Handlers = Layer.mergeAll(
  Relay.toLayer(
    Effect.fnUntraced(function* ([next, ...rest]) {
      if (next !== undefined) yield* (yield* Client).call(Relay, rest, { node: address(next) })
      else yield* Option.getOrThrow(yield* Effect.serviceOption(Database)).documents.execute(add)
    }, Effect.orDie)
  ),
  Ticks.toLayer(() =>
    Stream.tap(Stream.range(1, 3), () => Effect.withSpan(Effect.sleep(100), "tick"))
  ),
  Sum.toLayer((numbers) => Stream.runSum(numbers)),
  HasSpan.toLayer(() => Effect.isSuccess(Effect.currentParentSpan))
)

const startNode = (port: number) =>
  CloudNode.layer(Services.merge(RpcGroup.make(Relay, Ticks, Sum, HasSpan)), {
    name: `n${port}`,
    listen: address(port),
    seeds: [address(1)]
  }).pipe(
    Layer.provide(Handlers),
    Layer.provideMerge(Client.layer({ seeds: [address(1)] })),
    Layer.build
  )

const start = Effect.gen(function* () {
  const client = Context.get(yield* startNode(1), Client)
  yield* client.documents.execute({ _tag: "CreateCollection", collection: "notes" })
  return client
})

type Spans = Array<Tracer.NativeSpan>

const traced = (
  name: string,
  test: (spans: Spans) => Effect.gen.Return<void, unknown, Effect.Services<typeof start>>
) =>
  simulated(name, () => {
    const spans: Spans = []
    const tracer = Tracer.make({
      span: (options) => spans[spans.push(new Tracer.NativeSpan(options)) - 1]!
    })
    return Effect.gen(() => test(spans)).pipe(
      Effect.scoped,
      Effect.provide(Base),
      Effect.withTracer(tracer)
    )
  })

/** The labels from the root of the trace down to `span`, by default the newest. */
const pathTo = (spans: Spans, span = spans.at(-1)!): ReadonlyArray<string> => {
  const parentId = Option.getOrUndefined(span.parent)?.spanId
  const parent = spans.find(
    ({ spanId, traceId }) => spanId === parentId && traceId === span.traceId
  )
  const label =
    span.kind === "server" ? `${span.name} on ${span.attributes.get("distri.node")}` : span.name
  return [...(parent ? pathTo(spans, parent) : []), label]
}

const encode = (head: Wire.RequestHead) => Wire.encodeRequest(1, head)

const fail = () => assert.fail("a broken tracer")

const brokenSpan: Tracer.Tracer["span"] = (options) =>
  options.name === "Length" ? fail() : Object.assign(new Tracer.NativeSpan(options), { end: fail })

const linksOf = ({ links }: Tracer.Span) => links.map(({ span }) => span.spanId)

const durationMs = ({ status }: Tracer.Span) =>
  status._tag === "Ended" ? Number(status.endTime - status.startTime) / 1e6 : NaN

traced("[OB1] one trace passes two nodes, a write and its way to the leader", function* (spans) {
  const client = yield* start
  yield* startNode(2)
  for (const sampled of [true, false]) {
    spans.length = 0
    yield* Effect.withSpan(client.call(Relay, [2], { node: address(1) }), "root", { sampled })
    assert.strictEqual(
      pathTo(spans).join(" > "),
      "root > Relay > Relay on n1 > Relay > Relay on n2 > AddDocument notes > AppendEntry > AppendEntry on n1"
    )
    assert.isTrue(spans.every((span) => span.sampled === sampled && span.status._tag === "Ended"))
  }
})

traced("[OB2] no span arises without a parent or without a tracer", function* (spans) {
  yield* start
  const client = Context.get(yield* Effect.withSpan(startNode(2), "startup"), Client)
  const untraced = Effect.withTracer(Tracer.nativeTracer)
  yield* untraced(startNode(3))
  const hasSpan = (port: number) => client.call(HasSpan, undefined, { node: address(port) })
  yield* client.documents.execute(add)
  assert.isFalse(yield* hasSpan(2))
  assert.isFalse(yield* hasSpan(2).pipe(Effect.withSpan("root"), untraced))
  assert.isFalse(yield* hasSpan(2).pipe(Effect.withSpan("root"), Effect.withTracerEnabled(false)))
  assert.deepStrictEqual(
    spans.map(({ name }) => name),
    ["startup"]
  )
  assert.isFalse(yield* Effect.withSpan(hasSpan(3), "root"))
  assert.isTrue(yield* Effect.withSpan(hasSpan(2), "root"))
})

it("[OB3] the trace context only appends to a head, and an invalid one is ignored", () => {
  const traceparent = `00-${"a".repeat(32)}-${"b".repeat(16)}-01`
  const target = { service: "Echo", mode: "bytes" } as const
  const head = { target, size: 0, remainingMs: 1, log: "", seen: 0, idempotencyKey: "key" }
  const [plain, extended] = [encode(head), encode({ ...head, traceparent })]
  assert.deepStrictEqual(extended.slice(7, plain.length), plain.slice(7))
  const decoded = Result.getOrThrow(Wire.decode(extended))
  assert.nestedPropertyVal(decoded, "head.traceparent", traceparent)
  assert.strictEqual(Tracing.toTraceparent(Tracing.fromTraceparent(traceparent)), traceparent)
  for (const invalid of [
    "",
    `${traceparent}0`,
    traceparent.replaceAll("a", "0"),
    "00-noop-noop-00"
  ])
    assert.isUndefined(Tracing.fromTraceparent(invalid))
})

traced("[OB3] a node goes on serving if its tracer throws", function* () {
  yield* Effect.withTracer(startNode(1), Tracer.make({ span: brokenSpan }))
  const { call } = yield* startClient([1])
  const calls = Effect.all([call(HasSpan, undefined), call(Length, { text: "a" })])
  assert.deepStrictEqual(yield* Effect.withSpan(calls, "root"), [true, { length: 1 }])
})

traced("[OB4] the spans of a stream cover all its items", function* (spans) {
  const client = yield* start
  yield* Effect.withSpan(client.upload(Sum, client.stream(Ticks, undefined)), "root")
  assert.deepStrictEqual(pathTo(spans), ["root", "Sum", "Ticks", "Ticks on n1", "tick"])
  const calls = spans.filter(({ kind }) => kind !== "internal")
  assert.lengthOf(calls, 4)
  for (const span of calls) assert.isAtLeast(durationMs(span), 300)
})

traced("[OB5] operations of several traces share a request, and are linked", function* (spans) {
  const { documents } = yield* start
  const cases: ReadonlyArray<[Effect.Effect<unknown, unknown>, string, string]> = [
    [Effect.suspend(() => documents.execute(add)), "AddDocument notes", "ExecuteAll"],
    [documents.get("notes", "id"), "GetDocument notes", "distri/GetDocuments"]
  ]
  for (const [operation, name, request] of cases) {
    yield* Effect.sleep(10)
    spans.length = 0
    const within = (root: string, sampled = true) => Effect.withSpan(operation, root, { sampled })
    yield* Effect.all([within("unsampled", false), operation, within("a"), within("b")], {
      concurrency: 4
    })
    assert.deepStrictEqual(pathTo(spans), ["a", name, request, `${request} on n1`])
    const [, a, b] = spans.filter((span) => span.name === name)
    assert.deepStrictEqual(spans.filter(({ kind }) => kind === "client").map(linksOf), [
      [b!.spanId]
    ])
    assert.deepStrictEqual(linksOf(b!), [a!.spanId])
  }
})

traced("[OB6] both spans of a failed call name the error", function* (spans) {
  const { call } = yield* start
  const cases: Record<string, Effect.Effect<unknown, unknown>> = {
    NoGood: call(Length, { text: "" }),
    ServiceFailed: call(Broken, undefined),
    DeadlineExceeded: call(Held, undefined, { timeout: 100 }),
    Cancelled: Effect.timeout(call(Held, undefined), 100)
  }
  for (const [errorType, failing] of Object.entries(cases)) {
    yield* Effect.withSpan(Effect.flip(failing), "root")
    yield* Effect.sleep(20)
    const types = spans.slice(-2).map(({ attributes }) => attributes.get("error.type"))
    assert.deepStrictEqual(types, [errorType, errorType])
  }
  yield* Effect.withSpan(
    Effect.flip(call(Service.make("Absent"), undefined, { node: address(1) })),
    "root"
  )
  assert.deepStrictEqual(
    spans.at(-1)!.events.map(([name, , attributes]) => [name, attributes]),
    [["distri.attempt.failed", { "error.type": "ServiceNotFound", "distri.node": "n1" }]]
  )
})
