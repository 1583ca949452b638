/**
 * Empties Effect's store of runs after the switch (WF42), and then does nothing until a late request comes.
 *
 * The owner of a shard moves its runs: first those that want to go on, then those that sleep or wait, and last those
 * that have ended. Any node moves a run that its caller waits for.
 */
import { Database } from "@distri/core/database/node/Database"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { type Request, Requests } from "../storage/collections.ts"
import { hasEnded, isOfWorkflow } from "./envelopes.ts"
import type { Switch } from "../workflows/handover.ts"
import * as MoveRun from "./moveRun.ts"
import type { Entry } from "./runTable.ts"

interface Options extends MoveRun.Options {
  readonly handover: Switch
}

/** After so many runs, a pass looks again for those that are more urgent. */
const runsPerPass = 1000
const concurrency = 32
const pauseMs = 100
const reportEveryMs = 10_000
/** After this time without progress a node tries all runs, since a shard may have no owner. */
const stallMs = 10_000

const byUrgency = (all: ReadonlyArray<Entry>): Array<Entry> => {
  const [urgent, resting, ended]: [Array<Entry>, Array<Entry>, Array<Entry>] = [[], [], []]
  for (const entry of all) {
    const state = entry.run?.state ?? "running"
    if (hasEnded(state)) ended.push(entry)
    else if (state === "running" || entry.held?.size) urgent.push(entry)
    else resting.push(entry)
  }
  return [...urgent, ...resting, ...ended]
}

/** Tracks whether Effect's store may have anything of a run. */
const watchArrivals = Effect.gen(function* () {
  const { host } = yield* Database
  const mayHaveRuns = Latch.makeUnsafe(true)
  let lastVersion = 0
  const note = (version: number) => {
    lastVersion = version
    mayHaveRuns.openUnsafe()
  }
  host!.onChanges({
    push: (version, changes) => {
      for (const each of changes)
        if (each.kind === "added" && each.collection === Requests.collection)
          if (isOfWorkflow((each.after!.document as Request).entityType)) note(version)
    },
    reset: note
  })
  return {
    mayHaveRuns,
    /** A listener learns of a change before a read can see it. */
    noteEmptyAt: (version: number) => {
      if (version >= lastVersion) mayHaveRuns.closeUnsafe()
    }
  }
})

const makeProgress = () => {
  let left = 0
  let changedMs = 0
  let reportedMs = 0
  let hasReported = false
  /** Logs a long import, and returns whether it has stalled. */
  return Effect.fnUntraced(function* (count: number) {
    const nowMs = yield* Clock.currentTimeMillis
    if (left === 0) reportedMs = nowMs
    if (count !== left) changedMs = nowMs
    left = count
    const isStalled = nowMs - changedMs >= stallMs
    if (count === 0 && hasReported) {
      hasReported = false
      yield* Effect.logInfo("all runs are in the journal")
    }
    if (count > 0 && nowMs - reportedMs >= (isStalled ? 6 : 1) * reportEveryMs) {
      hasReported = true
      reportedMs = nowMs
      const why = isStalled
        ? "; a run moves when its step ends or its node restarts, and no finished run is deleted until then"
        : ""
      yield* Effect.logInfo(`runs are moving to the journal: ${count} left${why}`)
    }
    return isStalled
  })
}

export type Importer = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* (options: Options) {
  const { handover, ownership, runs } = options
  const { version } = yield* Database
  const { isBusy, move } = yield* MoveRun.make(options)
  const { mayHaveRuns, noteEmptyAt } = yield* watchArrivals
  const noteProgress = makeProgress()
  const isDone = () => !mayHaveRuns.isOpen()

  /** One run that cannot be moved must not stop the others. */
  const tryMove = (entry: Entry) => Effect.result(move(entry))

  const pass = Effect.gen(function* () {
    const seenVersion = yield* version
    const { all } = yield* runs.current
    const isStalled = yield* noteProgress(all.length)
    if (all.length === 0) noteEmptyAt(seenVersion)
    const own = all.filter(
      (entry) => isStalled || (ownership.fence(entry.shard) !== undefined && !isBusy(entry))
    )
    const next = byUrgency(own).slice(0, isStalled ? Infinity : runsPerPass)
    const results = yield* Effect.forEach(next, tryMove, { concurrency })
    for (const result of results) if (result._tag === "Failure") return yield* result.failure
    const moved = results.filter((result) => result._tag === "Success" && result.success).length
    if (moved < runsPerPass / 2) yield* Effect.sleep(isStalled ? 1000 : pauseMs)
  }).pipe(
    Effect.catch(({ message }) =>
      Effect.logWarning(`a run has not moved to the journal, and is tried again: ${message}`).pipe(
        Effect.andThen(Effect.sleep("1 second"))
      )
    )
  )
  yield* handover.made.pipe(
    Effect.andThen(Effect.forever(Effect.andThen(mayHaveRuns.await, pass))),
    Effect.forkScoped
  )

  const find = (id: string) =>
    isDone() ? Effect.undefined : Effect.map(Effect.orDie(runs.current), (table) => table.find(id))
  /** Moves it now if it is at rest. Returns whether Effect's store still has it. */
  const hurry = Effect.fnUntraced(function* (id: string) {
    const entry = yield* find(id)
    if (entry === undefined) return false
    if (!isBusy(entry)) yield* tryMove(entry)
    return (yield* find(id)) !== undefined
  })

  return {
    /** Whether the switch is made, and Effect's store has nothing of any run. */
    isDone,
    /** Whether that store has the run, or a signal for it. */
    isOld: (id: string) => Effect.map(find(id), (entry) => entry !== undefined),
    isOldRun: (id: string) => Effect.map(find(id), (entry) => entry?.run !== undefined),
    hurry,
    awaitImport: Effect.fnUntraced(function* (id: string) {
      for (let waitMs = 20; yield* hurry(id); waitMs = Math.min(2 * waitMs, 1000))
        yield* Effect.sleep(waitMs)
    })
  }
})
