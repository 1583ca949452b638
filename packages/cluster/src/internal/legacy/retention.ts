/** Applies retention to the engine that has the runs (WF10). */
import * as Effect from "effect/Effect"
import type { Retention } from "../workflows/retention.ts"
import type { Switch } from "../workflows/handover.ts"
import type { Importer } from "./importRuns.ts"
import type { RunRequests } from "./runRequests.ts"
import type { Runs } from "./runs.ts"

interface Parts {
  readonly handover: Switch
  readonly importer: Importer
  readonly requests: RunRequests
  readonly runs: Runs
}

/** Deletes the old runs that ended before `beforeMs`, and returns how many. */
export const deleteExpired = Effect.fnUntraced(function* (
  { handover, requests, runs }: Parts,
  beforeMs: number,
  workflow?: string
) {
  // While runs move, a parent that is in the other store would seem gone.
  if (handover.isMade()) return 0
  const expired = (yield* runs.current).expired(beforeMs)
  return yield* requests.deleteRuns(
    expired.filter((entry) => entry.workflow === (workflow ?? entry.workflow))
  )
})

export const make = (journal: Retention, parts: Parts) => ({
  ...journal,
  deleteExpired: Effect.fnUntraced(function* (beforeMs: number, workflow: string) {
    if (parts.importer.isDone()) return yield* journal.deleteExpired(beforeMs, workflow)
    return yield* deleteExpired(parts, beforeMs, workflow)
  }),
  replayTest: Effect.gen(function* () {
    if (parts.importer.isDone()) return yield* journal.replayTest
    // In the order in which a run moves.
    const ofOld = (yield* Effect.orDie(parts.runs.current)).replayTest()
    const ofJournal = yield* journal.replayTest
    return (run: string | null | undefined, endedMs: number) =>
      ofOld(run, endedMs) ? Effect.succeed(true) : ofJournal(run, endedMs)
  })
})
