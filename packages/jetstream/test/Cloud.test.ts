import { CloudNode, Collection, Database } from "@distri/core"
import { assert } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { address, Base, startClient, startNode } from "../../harness/cloud.ts"
import { damages, Tasks, victim } from "../../harness/damage.ts"
import { startRestorable } from "../../harness/nats/NatsCluster.ts"
import { withServer } from "../../harness/nats/withServer.ts"
import { checkEmptyEngine, checkRewoundEngine } from "../../harness/staleStart.ts"
import { long } from "../../harness/tags.ts"
import { JetStreamLog, type JetStreamOptions } from "../src/index.ts"
import { until } from "./support.ts"

class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String, text: Schema.String })
}) {}

const on = (options: JetStreamOptions) => ({
  engine: Layer.orDie(JetStreamLog.layer(options)),
  drainTimeout: 0
})

const refusal = (...args: Parameters<typeof startNode>) =>
  startNode(...args).pipe(Effect.sandbox, Effect.flip, Effect.map(Cause.pretty))

long(withServer)(
  "[CB24] a stream that is behind the cloud's backup is refused",
  function* (options) {
    const { address: servers, restart, rollBack, save } = yield* startRestorable
    yield* checkRewoundEngine({
      ...on({ ...options, servers }),
      continuous: true,
      restart,
      save: Effect.as(save, rollBack)
    })
  }
)

long(withServer)("[DP2] no stream is created beside the backups of a cloud", function* (options) {
  yield* checkEmptyEngine(on(options).engine)
})

long(withServer)(
  "[JS4] nodes need no seeds, compact a full stream, and may all stop",
  function* (options) {
    const engine = on({ ...options, maxBytes: 32_768 })
    yield* Effect.gen(function* () {
      yield* startNode(1, [], engine)
      const second = yield* startNode(2, [], engine)
      assert.deepInclude(yield* second.stats, { role: "replica", leader: address(1), voters: [] })
      const client = yield* startClient([2])
      yield* client.collection(Notes).create
      for (let n = 0; n < 10; n += 1)
        yield* client.transaction((tx) =>
          tx.collection(Notes).add({ _id: `${n}`, text: "x".repeat(4000) })
        )
      yield* until(Effect.map(client.collectStats, ({ size }) => size === 2))
    }).pipe(Effect.scoped, Effect.provide(Base))
    yield* Effect.gen(function* () {
      const { stats } = yield* startNode(3, [], engine)
      assert.deepInclude((yield* stats).collections[0], { name: "notes", documents: 10 })
    }).pipe(Effect.scoped, Effect.provide(Base))
  }
)

long(withServer)(
  "[DB52] [DB54] a leader that differs is repaired, and its shared snapshot replaced",
  function* (options) {
    const start = (port: number) =>
      CloudNode.layer(RpcGroup.make(), {
        listen: address(port),
        collections: [Tasks],
        ...on(options)
      }).pipe(
        Layer.build,
        Effect.map((context) => ({
          ...Context.get(context, Database),
          ...Context.get(context, CloudNode)
        }))
      )
    yield* Effect.gen(function* () {
      const { documents, host, integrity, stats } = (yield* Effect.forEach([1, 2, 3], start))[0]!
      yield* documents.execute({ _tag: "AddDocument", collection: "tasks", document: victim })
      damages.write(host!.current())
      yield* documents.execute({ _tag: "CreateCollection", collection: "other" })
      yield* integrity!.writeSnapshot
      yield* until(Effect.sync(() => integrity!.status().repairs === 1))
      assert.strictEqual((yield* stats).role, "replica")
      assert.strictEqual(yield* documents.count("tasks"), 1)
      const newcomer = yield* start(4)
      assert.strictEqual(yield* newcomer.documents.count("tasks"), 1)
    }).pipe(Effect.scoped, Effect.provide(Base))
  }
)

withServer("[JS7] a node refuses a data folder, and a seed on another log", function* (options) {
  yield* Effect.gen(function* () {
    yield* startNode(1, [], { drainTimeout: 0, leaveOnStop: false })
    assert.include(
      yield* refusal(2, [], { ...on(options), data: "data" }),
      "data is for the embedded log"
    )
    assert.include(yield* refusal(3, [1], on(options)), "follows another log")
  }).pipe(Effect.scoped, Effect.provide(Base))
})

long(withServer)(
  "[LM28] a compute-only node needs no seeds, and does not lead",
  function* (options) {
    yield* Effect.gen(function* () {
      const first = yield* startNode(1, [], { ...on(options), voter: false })
      const second = yield* startNode(2, [], on(options))
      assert.deepEqual(
        [(yield* first.stats).role, (yield* second.stats).role],
        ["replica", "leader"]
      )
    }).pipe(Effect.scoped, Effect.provide(Base))
  }
)
