/** Deletes finished work after `keepFinished`, and old cron runs in any case (WF10). One node does it. */
import { Database } from "@distri/core/database/node/Database"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { fromLocalReplica, isTransient, open, Requests, valuesOf } from "./collections.ts"
import type { Deletion } from "./deletion.ts"
import { cronPrefix, workflowPrefix } from "./envelopes.ts"
import type { DeleteJobs } from "./queueStore.ts"
import type { Runs } from "./runs.ts"

interface Options {
  readonly keepMs: number
  readonly runs: Runs
  readonly deletion: Deletion
  readonly deleteJobs: DeleteJobs
}

/** So many ended runs of a cron job stay, for an operator to see. */
const cronRunsKept = 20
/** An ended cron run blocks its time, which a node whose clock is behind may schedule again. */
const cronKeepMs = 60_000
const messagesPerPass = 10_000

/** Returns the loop. */
export const make = Effect.fnUntraced(function* ({ deleteJobs, deletion, keepMs, runs }: Options) {
  const { barrier, documents } = yield* Database
  const requests = yield* open(Requests)

  const deleteCronRuns = (entityType: string, nowMs: number) =>
    requests
      .stream(
        { filter: { isPending: false, entityType }, sort: [["finishedAt", -1]] },
        { ...fromLocalReplica, limit: 1000 }
      )
      .pipe(
        Stream.drop(cronRunsKept),
        Stream.filter(({ document }) => document.finishedAt! < nowMs - cronKeepMs),
        Stream.take(messagesPerPass),
        Stream.runCollect,
        Effect.flatMap(deletion.deleteRequests)
      )

  const sweep = Effect.gen(function* () {
    // A node that is behind could take a run for deleted whose child it sees.
    yield* barrier
    const nowMs = yield* Clock.currentTimeMillis
    const beforeMs = nowMs - keepMs
    const isDeleting = keepMs < Infinity
    if (isDeleting) yield* deletion.deleteRuns((yield* runs.current).expired(beforeMs))
    for (const type of yield* valuesOf(
      documents,
      Requests,
      { isPending: false },
      "entityType",
      "finishedAt"
    ))
      if (type.startsWith(cronPrefix)) yield* deleteCronRuns(type, nowMs)
      else if (isDeleting && !type.startsWith(workflowPrefix))
        yield* Effect.repeat(deletion.deleteMessages(type, beforeMs, messagesPerPass), {
          while: (deleted) => deleted === messagesPerPass
        })
    if (isDeleting)
      yield* Effect.all([deleteJobs("completed", beforeMs), deleteJobs("failed", beforeMs)])
  })

  const everyMs = Math.min(Math.max(keepMs / 10, 100), 10_000)
  return sweep.pipe(
    Effect.catch((error) =>
      isTransient(error)
        ? Effect.void
        : Effect.logWarning(`finished work was not deleted, and is tried again: ${error.message}`)
    ),
    Effect.andThen(Effect.sleep(everyMs)),
    Effect.forever
  )
})
