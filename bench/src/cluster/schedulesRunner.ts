/** A node that works on a queue with schedules. As a program, it takes its `Settings` as JSON. */
import { Queue, transact } from "@distri/cluster"
import { Database } from "@distri/core"
import { Array, Effect, Layer, Schema } from "effect"
import { layer as withWorkers, Noops } from "./jobsRunner.ts"
import { serve, type Settings } from "./runners.ts"

const perMutation = 200

/** Only a transaction can create schedules, so a job does. */
class SetUps extends Queue.make(
  "set-ups",
  Schema.Struct({ from: Schema.Int, cron: Schema.String })
) {}

const setUp = SetUps.consume(({ cron, from }) =>
  transact(function* () {
    for (let id = from; id < from + perMutation; id++)
      yield* Effect.orDie(Noops.schedule(`schedule-${id}`, { id }, { cron, zone: "UTC" }))
  })
)

export const layer = (settings: Settings) => Layer.provideMerge(setUp, withWorkers(settings))

export const pendingJobs = Database.use(({ documents }) =>
  documents.count("distri--cluster-jobs", { state: "pending" })
)

/** Gives `count` schedules the yearly time `atMs`, rounded down to a second. */
export const scheduleAll = Effect.fnUntraced(function* (count: number, atMs: number) {
  const at = new Date(atMs)
  const cron = [
    at.getUTCSeconds(),
    at.getUTCMinutes(),
    at.getUTCHours(),
    at.getUTCDate(),
    at.getUTCMonth() + 1,
    "*"
  ].join(" ")
  for (const page of Array.range(0, Math.ceil(count / perMutation)).slice(1))
    yield* SetUps.offer({ from: (page - 1) * perMutation, cron })
  yield* Effect.repeat(Effect.delay(pendingJobs, 100), { until: (jobs) => jobs === 0 })
})

if (import.meta.main) serve(layer)
