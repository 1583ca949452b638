/** Decides which ended runs shrink when space is short (WF50), and which are deleted after `keepFinished` (WF10). */
import type { Database } from "@distri/database/node/Database"
import type { Found } from "@distri/database/protocol/Documents"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Sweep from "../storage/sweep.ts"
import { oldestOpenMs } from "./census.ts"
import * as Orphans from "./orphans.ts"
import * as Removal from "./removal.ts"
import { type EndState, endStates, expand, storedStatesOf } from "./shrunk.ts"
import * as Store from "./store.ts"

type Run = Store.Run
type Page = ReadonlyArray<Found<Run>>

/** On PostgreSQL, concurrent reads share a round trip. */
const together = { concurrency: 100 }

export const parentsOf = ({ parents }: Run) => parents.map((parent) => parent.replace("-", ""))

/** An operator can retry a failed run while it has its journal. */
const mayBeReplayed = (run: Run | undefined) =>
  run !== undefined && (run.ended === undefined || (run.state === "failed" && !run.isShrunk))

export type Retention = Effect.Success<ReturnType<typeof make>>

const rangeOf = <E>(state: string, visit: (page: Page) => Effect.Effect<number, E>) =>
  ({
    collection: Store.runs,
    filter: { state },
    order: ["at"],
    visit: (page) => visit(page.map(({ document, rev }) => ({ document: expand(document), rev })))
  }) satisfies Sweep.Range<Fields, E>

const rangesOf = <E>(
  states: ReadonlyArray<EndState>,
  visit: (page: Page) => Effect.Effect<number, E>
) => states.flatMap(storedStatesOf).map((state) => rangeOf(state, visit))

export const make = Effect.fnUntraced(function* (store: Store.Store) {
  const { deleteRuns, shrinkRuns } = yield* Removal.make
  const orphans = yield* Orphans.make(store)
  const oldestOpen = yield* oldestOpenMs
  const getRun = (id: string) => Effect.map(store.getRun(id), (found) => found?.document)

  /** Whether no parent could ask for the run again. */
  const isFree = (run: Run, beforeMs: number) =>
    Effect.map(Effect.forEach(parentsOf(run), getRun), (parents) =>
      parents.every((each) => each === undefined || (!mayBeReplayed(each) && each.at < beforeMs))
    )
  const deleteFree = (page: Page, beforeMs: number) =>
    Effect.flatMap(
      Effect.filter(page, ({ document }) => isFree(document, beforeMs), together),
      deleteRuns
    )

  const sweepsByWorkflow = new Map<string, Sweep.Sweep>()
  const makeSweep = Effect.provideContext(Sweep.make, yield* Effect.context<Database>())

  return {
    deleteRuns,
    /** A parent needs only the result of its child. */
    toShrink: (state: Exclude<EndState, "failed">) => rangeOf(state, shrinkRuns),
    toDelete: (beforeMs: number) =>
      rangesOf(["completed", "cancelled"], (page) => deleteFree(page, beforeMs)),
    orphans,
    toUnmark: rangeOf("orphan", orphans.deleteStale),
    /** For `MessageRetention`: deletes the runs of one workflow, also failed ones, and returns how many. */
    deleteExpired: Effect.fnUntraced(function* (beforeMs: number, workflow: string) {
      const sweep = sweepsByWorkflow.get(workflow) ?? (yield* makeSweep)
      sweepsByWorkflow.set(workflow, sweep)
      let deleted = 0
      const visit = Effect.fnUntraced(function* (page: Page) {
        const own = page.filter(({ document }) => document.workflow === workflow)
        const count = yield* deleteFree(own, beforeMs)
        deleted += count
        return count
      })
      for (const range of rangesOf(endStates, visit))
        yield* sweep(range, { beforeMs, hasNews: true })
      return deleted
    }),
    /**
     * Returns a test of whether a replay may send a message or job again that ended at `endedMs`. Then its key is
     * still needed. If `run` is undefined, an earlier release stored it, and any run before it may be its sender.
     */
    replayTest: Effect.map(
      Effect.cached(oldestOpen),
      (oldest) => (run: string | null | undefined, endedMs: number) => {
        if (run === undefined) return Effect.map(oldest, (ms) => ms <= endedMs)
        return run === null ? Effect.succeed(false) : Effect.map(getRun(run), mayBeReplayed)
      }
    )
  }
})
