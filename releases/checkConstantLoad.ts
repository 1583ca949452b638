/** Fails unless `scripts/release/constantLoad.ts` has replaced the `Load` that recorded programs get. */
import { Load } from "distri"
import { DistriNode } from "distri/node"
import { Effect } from "effect"
import assert from "node:assert/strict"

// A measured heap is never empty.
assert.deepEqual(
  await Load.use(({ sample }) => sample).pipe(Effect.provide(DistriNode.layer), Effect.runPromise),
  { eventLoopP99Ms: 0, heapRatio: 0 },
  "nodes measure their load, so scripts/release/constantLoad.ts no longer takes effect"
)
process.stdout.write("ok the load is constant\n")
