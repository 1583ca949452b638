/** Estimates when failed work, which nothing deletes, will have filled `bytesMax`, and warns of that (WF119). */
import type { WorkSummary } from "@distri/features/admin/Work"
import { Database } from "@distri/database/node/Database"
import * as Forecast from "@distri/database/node/pure/Forecast"
import { monotonicMs } from "@distri/rpc/base/monotonicMs"
import * as Effect from "effect/Effect"
import * as Num from "effect/Number"
import { Jobs, Requests, Runs, Steps } from "../storage/collections.ts"

const amountsOf = (bytes: number) => ({ maxBytes: bytes, maxDocuments: 0, memory: 0 })

/** Returns a function that takes a summary as a sample, and adds the forecast to it. `signals` lack a run. */
export const make = Effect.map(Database, ({ collections, host }) => {
  let history = Forecast.empty
  return Effect.fnUntraced(function* (summary: WorkSummary, signals: number) {
    const { crons, queues, space, workflows } = summary
    const sizes = new Map((yield* collections).map((each) => [each.name, each]))
    /** Takes each failed item for an average one. The first collection has one document for each item. */
    const sizeOf = (failed: ReadonlyArray<number>, ...all: Array<{ collection: string }>) => {
      const stored = all.map(({ collection }) => sizes.get(collection))
      const bytes = Num.sumAll(stored.map((each) => each?.bytes ?? 0))
      return amountsOf((Num.sumAll(failed) * bytes) / (stored[0]?.documents || 1))
    }
    const measure = () =>
      new Map([
        [
          "jobs",
          sizeOf(
            queues.map(({ jobs }) => jobs.failed),
            Jobs
          )
        ],
        [
          "runs",
          sizeOf(
            workflows.map(({ runs }) => runs.failed),
            Runs,
            Steps
          )
        ],
        ["signals", sizeOf([signals], Runs, Steps)],
        [
          "cron runs",
          sizeOf(
            crons.map(({ failed = 0 }) => failed),
            Requests
          )
        ]
      ])
    history = Forecast.record(history, yield* monotonicMs, measure)
    const [used, max] = [amountsOf(space.bytes), amountsOf(space.bytesMax)]
    const forecast = Forecast.estimate(history, used, max, () => false)
    if (forecast === undefined) return summary
    const { collection: kind, fullInMs, isSoon } = forecast
    if (isSoon)
      host!.warn(
        "failed work",
        kind,
        () =>
          `at the current rate, failed ${kind} will fill bytesMax within ${Math.ceil(fullInMs / 3_600_000)} h, and new work is then refused; retry or delete them with distri ${kind === "jobs" ? "queues" : "workflows"}, or raise bytesMax`
      )
    return { ...summary, space: { ...space, fullInMs } }
  })
})
