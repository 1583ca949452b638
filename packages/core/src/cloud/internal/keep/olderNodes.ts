/**
 * Lifts the bounds while a node of 0.5.0 or earlier runs (KP6). Such a node cannot lift one itself, neither at its start
 * nor for a restore. After a rollback, the next upgrade would then delete without a confirmation.
 */
import * as Effect from "effect/Effect"
import * as SubscriptionRef from "effect/SubscriptionRef"
import type { Any } from "../../../database/collection/Collection.ts"
import { recordIn } from "../../../database/node/internal/bounds.ts"
import { liftBound } from "../../../database/node/internal/systemCollections.ts"
import type { Host } from "../../../functions/Host.ts"
import { NodeTable } from "../../../nodes/NodeTable.ts"
import { coarsePeriod } from "../../../sharedTimer.ts"
import { obeysHold } from "../../MoveServices.ts"
import { isRunning } from "../otherNodes.ts"

/** Returns the name of a node that runs such a release, if any. Bounds came in the same release as holds. */
export const findOlderNode = NodeTable.useSync(
  ({ nodes }) =>
    Array.from(SubscriptionRef.getUnsafe(nodes).values()).find(
      (view) => isRunning(view) && view.info.services.length > 0 && !obeysHold(view.info)
    )?.info.node
)

export const liftBesideOlderNodes = (host: Host, bounded: ReadonlyArray<Any>) =>
  Effect.forever(Effect.andThen(coarsePeriod(500), liftAll(host, bounded)))

const liftAll = Effect.fnUntraced(function* (host: Host, bounded: ReadonlyArray<Any>) {
  const older = yield* findOlderNode
  if (older === undefined) return
  for (const { collection } of bounded) {
    if (recordIn(host.current(), collection) === undefined) continue
    if (yield* Effect.isFailure(host.write(liftBound(collection)))) continue
    yield* Effect.logWarning(
      `the bound of "${collection}" is lifted, because ${older} runs a release without bounds; after the upgrade, run: distri db keep ${collection}`
    )
  }
})
