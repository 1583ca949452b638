import { Client, CloudNode } from "@distri/core"
import { Disk } from "@distri/log/storage/Disk"
import { assert } from "@effect/vitest"
import { Clock, Context, Effect, Exit, Latch, Layer, Option, Scope, Tracer } from "effect"
import { RpcGroup } from "effect/rpc"
import { SeededRandom } from "../../harness/seededRandom.ts"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { DiskImage } from "../../simulation/src/disk/DiskImage.ts"
import * as SimDisk from "../../simulation/src/disk/SimDisk.ts"
import { healthChecks } from "../src/routes/health.ts"
import { byToken, Platform, poll, start, startGateway, test } from "./support.ts"

long(simulated)(
  "[GW8] when writes stand still, every node says so within 2 s, and stays ready",
  () =>
    Effect.gen(function* () {
      const seeds = [1, 2, 3].map((port) => `127.0.0.1:${port}`)
      const disksWork = Latch.makeUnsafe(true)
      const delay = (operation: string) => (operation === "sync" ? disksWork.await : Effect.void)
      const nodes = seeds.map((listen) =>
        CloudNode.layer(RpcGroup.make(), {
          listen,
          seeds,
          data: "data",
          log: { segmentBytes: 16_384 }
        }).pipe(Layer.provide(Layer.sync(Disk, () => SimDisk.make(new DiskImage(), { delay }))))
      )
      // The last gateway has no node of its own.
      const gateways = yield* Effect.forEach(
        [...nodes, Layer.empty],
        (node) =>
          Effect.flatMap(
            Layer.build(Layer.merge(node as Layer.Layer<never>, Client.layer({ seeds }))),
            (context) => Effect.provide(healthChecks, context)
          ),
        { concurrency: 4 }
      )
      const all = (check: "ready" | "writes", expected: boolean) =>
        Effect.forEach(
          gateways,
          (checks) =>
            Effect.repeat(Effect.delay(Effect.isSuccess(checks[check]), 100), {
              until: (isOk) => isOk === expected
            }),
          { concurrency: 4 }
        )
      yield* Effect.sleep("1 second")
      yield* all("writes", true)
      yield* disksWork.close
      const hungAt = yield* Clock.currentTimeMillis
      yield* all("writes", false)
      assert.isBelow((yield* Clock.currentTimeMillis) - hungAt, 2000)
      yield* Effect.sleep("3 seconds")
      for (const { ready } of gateways) yield* ready
      yield* disksWork.open
      yield* all("writes", true)
    }).pipe(Effect.scoped, Effect.provide(SeededRandom), Effect.provide(Platform))
)

long(simulated)(
  "[GW8] a gateway that may not use the database tells whether the log has a majority",
  () =>
    Effect.gen(function* () {
      const seeds = [1, 2, 3].map((port) => `127.0.0.1:${port}`)
      const nodes = seeds.map((listen) =>
        CloudNode.layer(RpcGroup.make(), {
          listen,
          seeds,
          database: "nodes",
          data: "data",
          log: { segmentBytes: 16_384 }
        }).pipe(Layer.provide(Layer.sync(Disk, () => SimDisk.make(new DiskImage()))))
      )
      const scopes = yield* Effect.forEach(nodes, () => Effect.flatMap(Effect.scope, Scope.fork))
      yield* Effect.forEach(nodes, (node, at) => Layer.buildWithScope(node, scopes[at]!), {
        concurrency: 3
      })
      const { rollout, writes } = yield* Effect.provide(
        healthChecks,
        yield* Layer.build(Client.layer({ seeds }))
      )
      const probe = Effect.delay(Effect.isSuccess(writes), "2 seconds")
      assert.deepEqual(yield* Effect.replicateEffect(probe, 4), [true, true, true, true])
      yield* rollout
      yield* Scope.close(scopes[2]!, Exit.void)
      assert.include(yield* Effect.flip(Effect.delay(rollout, "1 second")), "writes would stop")
      yield* Scope.close(scopes[1]!, Exit.void)
      assert.isFalse(yield* Effect.delay(probe, "2 seconds"))
    }).pipe(Effect.scoped, Effect.provide(SeededRandom), Effect.provide(Platform))
)

simulated(
  "[FL3] the check of writes fails while the database is full, with or without a node",
  () =>
    Effect.gen(function* () {
      const listen = "127.0.0.1:1"
      const options = { listen, databaseLimits: { maxDocuments: 1 } }
      const node = yield* Layer.build(CloudNode.layer(RpcGroup.make(), options))
      const client = yield* Layer.build(Client.layer({ seeds: [listen] }))
      const checks = yield* Effect.forEach([Context.merge(node, client), client], (context) =>
        Effect.provide(healthChecks, context)
      )
      const probe = Effect.forEach(checks, ({ writes }) =>
        Effect.match(writes, { onSuccess: () => "ok", onFailure: (why) => why.split(",")[0] })
      ).pipe(Effect.delay("1 second"))
      const { execute } = Context.get(client, Client).documents
      yield* execute({ _tag: "CreateCollection", collection: "a" })
      yield* execute({ _tag: "AddDocument", collection: "a", document: { _id: "1" } })
      assert.deepEqual(yield* probe, ["the database is full", "the database is full"])
      yield* execute({ _tag: "DeleteDocument", collection: "a", id: "1" })
      assert.deepEqual(yield* probe, ["ok", "ok"])
    }).pipe(Effect.scoped, Effect.provide(SeededRandom), Effect.provide(Platform))
)

test("[GW8] the health routes need no login, and a gateway without a cloud is alive but not ready", function* () {
  const { send } = yield* start(byToken)
  for (const check of ["live", "ready", "writes"])
    yield* poll(send(`GET /health/${check}`), ({ json }) => json.status === "ok")
  const alone = yield* startGateway(
    yield* Effect.provide(Client, yield* Layer.build(Client.layer({ seeds: [] })))
  )
  yield* alone.refuses(503, "no node", "GET /health/ready")
  assert.strictEqual((yield* alone.send("GET /health/live")).status, 200)
})

test("the metrics count requests by route and status, and no client adds a series", function* () {
  const { send } = yield* start()
  for (const id of ["mine", "yours"])
    yield* Effect.all([send(`GET /collections/notes/${id}`), send(`GET /${id}`)])
  const { text } = yield* send("GET /metrics")
  const counts = text
    .split("\n")
    .filter((line) => line.startsWith("http_server_request_duration_seconds_count"))
  assert.deepStrictEqual(
    counts.map((line) =>
      line
        .match(/"[^"]+"|\d+$/g)!
        .toSorted()
        .join(" ")
    ),
    ['"/collections/notes/{id}" "404" "GET" 2', '"404" "_OTHER" "_OTHER" 2']
  )
  assert.include(text, "rpc_server_call_duration_seconds")
})

test("[GW10] the traceparent of a request is the ancestor of its spans on the node", function* () {
  const spans: Array<Tracer.Span> = []
  const tracer = Tracer.make({
    span: (options) => spans[spans.push(new Tracer.NativeSpan(options)) - 1]!
  })
  const { send } = yield* Effect.withTracer(start(), tracer)
  const callerId = "2".repeat(16)
  yield* send(
    "POST /call/Buy",
    { item: "tea" },
    { traceparent: `00-${"1".repeat(32)}-${callerId}-01` }
  )
  const handler = spans.find(({ kind, name }) => kind === "server" && name === "Buy")!
  assert.deepStrictEqual(ancestry(spans, handler.spanId), [
    "Buy",
    "Buy",
    "POST /call/Buy",
    callerId
  ])

  yield* send("POST /call/Buy", { item: "bug" }, { traceparent: "invalid" })
  const { attributes, parent, status } = spans.findLast(({ name }) => name === "POST /call/Buy")!
  assert.deepStrictEqual(
    [
      parent._tag,
      attributes.get("http.response.status_code"),
      status._tag === "Ended" && status.exit._tag
    ],
    ["None", 500, "Failure"]
  )
})

const ancestry = (spans: ReadonlyArray<Tracer.Span>, id: string): Array<string> => {
  const span = spans.find(({ spanId }) => spanId === id)
  return span ? [span.name, ...ancestry(spans, Option.getOrThrow(span.parent).spanId)] : [id]
}
