/** Keeps the `RunTable` of this node up to date. */
import * as Effect from "effect/Effect"
import { makeRefresh, Waiters } from "./follower.ts"
import type { MessageReads } from "./messageReads.ts"
import { hasEnded, outcomeOf, workflowPrefix } from "./envelopes.ts"
import { mayBeRun, RunTable } from "./runTable.ts"

const refreshEveryMs = 250

export type Runs = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* (reads: MessageReads) {
  const table = new RunTable()
  const waiters = new Waiters()
  const isOver = (entity: string) => hasEnded(table.get(entity)?.run.state ?? "running")
  const refresh = yield* makeRefresh({
    filter: { entityType: { $prefix: workflowPrefix } },
    clear: () => table.clear(),
    apply: Effect.fnUntraced(function* (changes) {
      const replies = yield* reads.lastRepliesOf(
        changes.flatMap(({ hasLeft, request }) => (!hasLeft && mayBeRun(request) ? request : []))
      )
      for (const { hasLeft, request } of changes) {
        const reply = replies.get(request._id)
        if (hasLeft) table.remove(request)
        // A later change of the request may have brought another reply.
        else
          table.put(request, outcomeOf(reply?.id === request.lastReply ? reply : undefined).state)
        if (isOver(request.entity)) waiters.wake(request.entity)
      }
    })
  })
  yield* refresh.pipe(
    Effect.ignore,
    Effect.delay(refreshEveryMs),
    Effect.forever,
    Effect.forkScoped
  )
  return {
    /** The table, with all that this node has applied. Read it before the next `yield*`. */
    current: Effect.as(refresh, table),
    awaitEnd: (entity: string) => waiters.wait(entity, () => isOver(entity))
  }
})
