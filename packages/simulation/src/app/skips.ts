/** Sets the clocks of a run ahead without harming the jobs and schedules that are under way (SIM79). */
import { SteerSchedule } from "@distri/features/admin/services/WorkflowServices"
import type { Database } from "@distri/database/node/Database"
import { asSystem } from "@distri/functions/System"
import type { State } from "@distri/store/state/State"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { documentsOf } from "./exposures/documents.ts"
import type { Ask } from "./operator.ts"
import { activeSchedules, schedulesCollection } from "./schedules.ts"

const pollMs = 50
/** Work that has been due for longer is blocked, or has no consumer. */
const startMaxMs = 500
const waitMaxMs = 120_000
/** Jobs that change in this many polls never pause. */
const changesMax = 200
const missedOccurrencesMax = 20

const jobsIn = (state: State) => documentsOf(state, "distri--cluster-jobs")

const isStarting = (inMs: number) => inMs > -startMaxMs && inMs <= pollMs

const isActive = (state: State, nowMs: number) => {
  return (
    activeSchedules(state, nowMs).some(({ inMs }) => isStarting(inMs)) ||
    jobsIn(state).some(({ document: { at, claim, state } }) => {
      const inMs = (at as Date).getTime() - nowMs
      return state === "pending" && (isStarting(inMs) || (typeof claim === "string" && inMs > 0))
    })
  )
}

/**
 * Waits for an instant at which no job runs or starts. A skip would end the lease of such a job, which counts as a
 * crash. Returns how often the jobs have changed meanwhile, or undefined if there was no such instant.
 */
export const awaitIdle = Effect.fnUntraced(function* ({ host }: Database["Service"]) {
  let [jobs, changes] = [jobsIn(host!.current()), 0]
  if (jobs.length === 0 && !isActive(host!.current(), yield* Clock.currentTimeMillis)) return 0
  for (let ms = 0; ms < waitMaxMs && changes < changesMax; ms += pollMs) {
    yield* Effect.sleep(pollMs)
    const [nowMs, state] = [yield* Clock.currentTimeMillis, host!.current()]
    // Between two jobs of a backlog, none has a claim.
    if (jobsIn(state) !== jobs) [jobs, changes] = [jobsIn(state), changes + 1]
    else if (!isActive(state, nowMs)) return changes
  }
  return undefined
})

/** Until the scope closes, pauses the schedules that would catch up on many occurrences after a skip of `ms`. */
export const avoidBacklog = Effect.fnUntraced(function* (
  ask: Ask,
  { host }: Database["Service"],
  ms: number
) {
  const schedules = activeSchedules(host!.current(), yield* Clock.currentTimeMillis)
  for (const { catchUpMs = Infinity, id, queue } of schedules) {
    const steer = (action: "pause" | "resume") =>
      Effect.ignore(ask(SteerSchedule, { queue, id, action }))
    if (ms > missedOccurrencesMax * catchUpMs)
      yield* Effect.acquireRelease(steer("pause"), () => steer("resume"))
  }
})

/** Schedules go by log time, which only a log entry advances after a skip. This one deletes nothing. */
export const wakeSchedules = ({ documents, host }: Database["Service"]) =>
  documentsOf(host!.current(), schedulesCollection).length === 0
    ? Effect.void
    : documents
        .execute({ _tag: "DeleteDocuments", collection: schedulesCollection, filter: { _id: "" } })
        .pipe(asSystem, Effect.ignore)
