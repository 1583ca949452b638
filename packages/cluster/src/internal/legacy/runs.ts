/** Keeps the `RunTable` of this node up to date. */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { fromLocalReplica, idsPerFilterMax, open, Requests } from "../storage/collections.ts"
import { workflowPrefix } from "../storage/effectInternals.ts"
import { type Change, makeRefresh, Waiters } from "../entities/follower.ts"
import type { MessageReads } from "../entities/messageReads.ts"
import { hasEnded, outcomeOf } from "./envelopes.ts"
import { repeatUntil, type Switch } from "../workflows/handover.ts"
import { mayBeRun, RunTable } from "./runTable.ts"

const refreshEveryMs = 250

export type Runs = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* (reads: MessageReads, handover: Switch) {
  const requests = yield* open(Requests)
  const table = new RunTable()
  const waiters = new Waiters()
  const isOver = (entity: string) => hasEnded(table.get(entity)?.run.state ?? "running")

  const apply = Effect.fnUntraced(function* (changes: ReadonlyArray<Omit<Change, "rev">>) {
    const replies = yield* reads.lastRepliesOf(
      changes.flatMap(({ hasLeft, request }) => (!hasLeft && mayBeRun(request) ? request : []))
    )
    for (const { hasLeft, request } of changes) {
      const reply = replies.get(request._id)
      if (hasLeft) table.remove(request)
      // A later change of the request may have brought another reply.
      else table.put(request, outcomeOf(reply?.id === request.lastReply ? reply : undefined).state)
      if (isOver(request.entity)) waiters.wake(request.entity)
    }
  })

  /** An entry goes with its run. A signal that came just before the run moved is still there, and has to follow. */
  const findLeftovers = Effect.fnUntraced(function* (changes: ReadonlyArray<Change>) {
    const gone = changes.flatMap(({ hasLeft, request }) => (hasLeft ? request.entity : []))
    const unlisted = [...new Set(gone)].filter((entity) => table.find(entity) === undefined)
    for (const $in of Arr.chunksOf(unlisted, idsPerFilterMax))
      yield* Stream.runForEachArray(
        requests.stream({ filter: { entity: { $in } }, sort: [["entity", 1]] }, fromLocalReplica),
        (page) => apply(page.map(({ document }) => ({ request: document, hasLeft: false })))
      )
  })

  const refresh = yield* makeRefresh({
    filter: { entityType: { $prefix: workflowPrefix } },
    clear: () => table.clear(),
    apply: (changes) =>
      Effect.andThen(apply(changes), () =>
        handover.isMade() ? findLeftovers(changes) : Effect.void
      )
  })
  yield* repeatUntil(handover, refreshEveryMs, refresh)
  return {
    /** The table, with all that this node has applied. Read it before the next `yield*`. */
    current: Effect.as(refresh, table),
    awaitEnd: (entity: string) => waiters.wait(entity, () => isOver(entity))
  }
})
