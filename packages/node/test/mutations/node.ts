/** A node that serves `Draw`, with the settings of its environment. */
import { CloudNode, db } from "@distri/core"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as DistriNode from "../../src/DistriNode.ts"
import { Counters, Draw, Draws } from "./api.ts"

const draw = Draw.toLayer(function* (call) {
  const drawn = { atMs: yield* Clock.currentTimeMillis, random: yield* Random.next }
  yield* db(Draws).add({ call, ...drawn })
  // Read and written, so that some calls conflict.
  const _id = `${call % 50}`
  const count = Option.getOrUndefined(yield* db(Counters).get(_id))?.count ?? 0
  yield* db(Counters).replace({ _id, count: count + 1 }, { upsert: true })
  return drawn
})

// The test's process has ended.
process.on("disconnect", () => process.exit(1))

CloudNode.layer(RpcGroup.make(Draw), await DistriNode.settings()).pipe(
  Layer.tap(() => Effect.sync(() => process.send?.("ready"))),
  Layer.provide([draw, DistriNode.layer]),
  Layer.launch,
  DistriNode.runMain
)
