/** A node that serves `api.ts`, with the settings of its environment. */
import { CloudNode, db } from "@distri/core"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as DistriNode from "../../src/DistriNode.ts"
import { Count, CountAs, Counters, CountHeld, Draw, Draws, Heap, Hold } from "./api.ts"
import { liveHeap } from "./liveHeap.ts"

/** Reads and writes, so that calls conflict. */
function* count(_id: string) {
  const next = (Option.getOrUndefined(yield* db(Counters).get(_id))?.count ?? 0) + 1
  yield* db(Counters).replace({ _id, count: next }, { upsert: true })
  return next
}

const draw = Draw.toLayer(function* (call) {
  const drawn = { atMs: yield* Clock.currentTimeMillis, random: yield* Random.next }
  yield* db(Draws).add({ call, ...drawn })
  yield* count(`${call % 50}`)
  return drawn
})

const handlers = Layer.mergeAll(
  draw,
  Count.toLayer(count),
  CountHeld.toLayer(count),
  CountAs.toLayer(count),
  Heap.toLayer(() => liveHeap),
  Layer.succeed(Hold, (handler, { headers }) =>
    headers["hold"] === undefined ? handler : Effect.andThen(handler, Effect.never)
  )
)

// The test's process has ended.
process.on("disconnect", () => process.exit(1))

CloudNode.layer(RpcGroup.make(Draw, Count, CountHeld, CountAs, Heap), {
  ...(await DistriNode.settings()),
  database: () => true
}).pipe(
  Layer.tap(() => Effect.sync(() => process.send?.("ready"))),
  Layer.provide([handlers, DistriNode.layer]),
  Layer.launch,
  DistriNode.runMain
)
