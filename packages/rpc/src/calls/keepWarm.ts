import * as Effect from "effect/Effect"
import type * as Latch from "effect/Latch"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import type { ConnectionPool } from "../nodes/ConnectionPool.ts"
import type { NodeTable } from "../nodes/NodeTable.ts"

/**
 * Keeps at least `count` connections open in the background, so that Placement has a choice for each call.
 * `registerNode` opens the latch `nodeRegistered` to wake this loop.
 */
export const keepWarm = (
  pool: ConnectionPool["Service"],
  { nodes }: NodeTable["Service"],
  count: number,
  nodeRegistered: Latch.Latch
) => {
  const needsMore = () => pool.connected().size < count
  const disconnections = () => Array.from(pool.connected().values(), ({ closed }) => closed)
  const nodeDiscovered = Effect.suspend(() => {
    const nodeCount = SubscriptionRef.getUnsafe(nodes).size
    return SubscriptionRef.changes(nodes).pipe(
      Stream.takeUntil(({ size }) => size > nodeCount),
      Stream.runDrain
    )
  })
  return Effect.gen(function* () {
    while (needsMore()) {
      nodeRegistered.closeUnsafe()
      const dialResult = yield* Effect.result(
        pool.connectToAnother(/* exclude */ new Set(), { isBackground: true })
      )
      if (dialResult._tag === "Success") continue
      const failedDials = dialResult.failure
      // In a single-node cloud, for example, no other address is known, so there is nothing to retry.
      const retryDelay = failedDials.length > 0 ? Effect.sleep("1 second") : Effect.never
      yield* Effect.raceAllFirst([
        retryDelay,
        nodeDiscovered,
        nodeRegistered.await,
        ...disconnections()
      ])
    }
    yield* Effect.raceAllFirst(disconnections())
  }).pipe(Effect.forever({ disableYield: true }), Effect.forkScoped)
}
