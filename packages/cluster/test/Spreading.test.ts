/** How the jobs of one queue spread over the nodes. */
import { Client, CloudNode, Mutation } from "@distri/core"
import { assert } from "@effect/vitest"
import { Clock, Effect, Layer, Logger, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { ClusterDistri, Queue } from "../src/index.ts"
import { eventually, Platform } from "./cloud.ts"
import { makeDiary } from "./jobs.ts"
import { makeCloud } from "./runners.ts"

/** A job is the time that its handler takes. */
class Naps extends Queue.make("naps", Schema.Int) {}
class Offer extends Mutation.make("Offer", { payload: Schema.Array(Schema.Int) }) {}

const naps = (count: number, ms = 2000) => Array.from({ length: count }, () => ms)
const offerEach = (all: ReadonlyArray<number>, concurrency = 1) =>
  Effect.forEach(all, (ms) => Naps.offer(ms), { concurrency, discard: true })
const mutate = (all: ReadonlyArray<number>) => Client.use(({ call }) => call(Offer, all))

long(simulated)("[WF85] jobs spread over the nodes, however they are offered", () =>
  Effect.gen(function* () {
    const { observe } = yield* start([10, 10, 10])
    const ways: Record<string, Effect.Effect<unknown, unknown, Client>> = {
      "one mutation": mutate(naps(10)),
      "concurrent mutations": Effect.forEach(naps(10), (ms) => mutate([ms]), { concurrency: 10 }),
      "a node, at once": offerEach(naps(10), 10),
      "a node, in turn": offerEach(naps(10))
    }
    for (const [way, offer] of Object.entries(ways)) {
      const { counts } = yield* observe(10, offer)
      assert.equal(Math.max(...counts), 4, `${way}: ${counts}`)
      yield* Effect.sleep(2100)
    }
  })
)

long(simulated)("[WF85] jobs wait only briefly for nodes that are full or do not consume", () =>
  Effect.gen(function* () {
    const { observe } = yield* start([0, 1, 10])
    const { counts, tookMs } = yield* observe(10, mutate(naps(10)))
    assert.deepEqual(counts, [0, 1, 9])
    assert.isBelow(tookMs, 500)
  })
)

long(simulated)("[WF85] jobs do not wait for the lease of a dead node to end", () =>
  Effect.gen(function* () {
    const { run, runners } = yield* makeCloud({ nodes: 2 })
    const { lines, note } = makeDiary()
    const consumer = Naps.consume((ms) => Effect.andThen(note("began"), Effect.sleep(ms)), {
      concurrency: 10
    })
    yield* Effect.forEach(runners, ({ deploy }) => deploy(consumer))
    yield* Effect.all([runners[1]!.crash, run(offerEach(naps(10), 10)), Effect.sleep(300)])
    assert.lengthOf(lines, 10)
  })
)

/** Starts a node for each `concurrency`. With 0, it has no consumer. */
const start = Effect.fnUntraced(function* (slots: ReadonlyArray<number>) {
  const seeds = slots.map((_, at) => `127.0.0.1:${7400 + at}`)
  const platform = yield* Layer.build(Layer.merge(Platform, Logger.layer([])))
  const starts: Array<{ node: number; atMs: number }> = []
  const startNode = (concurrency: number, node: number) => {
    const handler = function* (ms: number) {
      starts.push({ node, atMs: yield* Clock.currentTimeMillis })
      yield* Effect.sleep(ms)
    }
    return (concurrency === 0 ? Layer.empty : Naps.consume(handler, { concurrency })).pipe(
      Layer.provideMerge(ClusterDistri.layer({ sharding: { shardsPerGroup: 3 } })),
      Layer.provideMerge(CloudNode.layer(RpcGroup.make(Offer), { listen: seeds[node]!, seeds })),
      Layer.provide(Offer.toLayer((all) => offerEach(all))),
      Layer.fresh,
      Layer.build,
      Effect.provideContext(platform)
    )
  }
  const nodes = yield* Effect.forEach(slots, startNode, { concurrency: "unbounded" })
  yield* Effect.sleep("1 second")
  /** How many jobs each node has started, and when the last did. */
  const observe = Effect.fnUntraced(function* (
    count: number,
    offer: Effect.Effect<unknown, unknown, Client>
  ) {
    starts.length = 0
    const startMs = yield* Clock.currentTimeMillis
    yield* Effect.provideContext(offer, nodes[0]!)
    yield* eventually(Effect.succeed(starts), ({ length }) => length >= count)
    const counts = slots.map((_, at) => starts.filter(({ node }) => node === at).length)
    return { counts, tookMs: starts.at(-1)!.atMs - startMs }
  })
  return { observe }
})
