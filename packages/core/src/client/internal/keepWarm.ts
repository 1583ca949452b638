import * as Effect from "effect/Effect"
import type * as Latch from "effect/Latch"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import type { NodeTable } from "../../nodes/NodeTable.ts"
import type { ConnectionPool } from "../../nodes/ConnectionPool.ts"

/**
 * Placement needs two connections to choose between; they must not wait for a call. `news`: opened when
 * an address was added by hand.
 */
export const keepWarm = (
  links: ConnectionPool["Service"],
  { nodes }: NodeTable["Service"],
  warm: number,
  news: Latch.Latch
) => {
  const isCold = () => links.connected().size < warm
  const lost = () => Array.from(links.connected().values(), ({ lost }) => lost)
  const anotherNode = Effect.suspend(() => {
    const known = SubscriptionRef.getUnsafe(nodes).size
    return SubscriptionRef.changes(nodes).pipe(
      Stream.takeUntil(({ size }) => size > known),
      Stream.runDrain
    )
  })
  return Effect.gen(function* () {
    while (isCold()) {
      news.closeUnsafe()
      const others = yield* Effect.result(links.another(new Set()))
      if (others._tag === "Success") continue
      // Where no other address is known, as in a cloud of one node, there is nothing to try again.
      const again = others.failure.length > 0 ? Effect.sleep("1 second") : Effect.never
      yield* Effect.raceAllFirst([again, anotherNode, news.await, ...lost()])
    }
    yield* Effect.raceAllFirst(lost())
  }).pipe(Effect.forever({ disableYield: true }), Effect.forkScoped)
}
