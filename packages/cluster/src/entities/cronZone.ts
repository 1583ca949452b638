/**
 * Makes a `ClusterCron` without a time zone mean the same on every node (WF38). Effect takes the zone of each machine.
 * Instead, the cloud stores that of the first node with such a cron job, and all nodes follow it.
 */
import * as Collection from "@distri/database/collection/Collection"
import { Database } from "@distri/database/node/Database"
import type { CronSchedule } from "effect/cluster/ClusterCron"
import * as Context from "effect/Context"
import * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { prefix, retryTransient } from "../storage/collections.ts"

class Settings extends Collection.make(`${prefix}settings`, {
  document: Schema.Struct({ _id: Schema.String, value: Schema.String })
}) {}

/** A machine whose zone has no name that Node.js knows has its present offset. */
export const MachineZone = Context.Reference<DateTime.TimeZone>("@distri/cluster/MachineZone", {
  defaultValue: () =>
    Option.getOrElse(
      DateTime.zoneMakeNamed(`${Intl.DateTimeFormat().resolvedOptions().timeZone}`),
      () =>
        DateTime.zoneMakeOffset(DateTime.toDate(DateTime.nowUnsafe()).getTimezoneOffset() * -60_000)
    )
})

/** The schedules that were written without a zone. Several nodes of one process share them. */
const zoneless = new WeakSet<object>()

/** Returns a function that gives the cloud's zone to a schedule without one. */
export const make = Effect.gen(function* () {
  const settings = Collection.over((yield* Database).documents, Settings)

  const zoneOfCloud = Effect.fnUntraced(
    function* (own: string) {
      const stored = yield* Effect.catchTag(
        settings.get("zone", { consistency: "local" }),
        "CollectionNotFound",
        () => Effect.as(settings.create, Option.none())
      )
      if (Option.isSome(stored)) return stored.value.document.value
      yield* settings.update("zone", { setOnInsert: { value: own } }, { upsert: true })
      return Option.getOrThrow(yield* settings.get("zone")).document.value
    },
    retryTransient,
    Effect.orDie
  )

  return Effect.fnUntraced(function* (name: string, schedule: CronSchedule["Service"]) {
    if (Option.isSome(schedule.cron.tz) && !zoneless.has(schedule)) return
    zoneless.add(schedule)
    const own = DateTime.zoneToString(yield* MachineZone)
    const zone = yield* zoneOfCloud(own)
    const tz = Option.getOrThrow(DateTime.zoneFromString(zone))
    // Effect reads the schedule from this object whenever it plans a run.
    Object.assign(schedule, { cron: Cron.make({ ...schedule.cron, tz }) })
    if (zone !== own)
      yield* Effect.logWarning(
        `the cron job ${name} names no time zone, so it runs in ${zone}, as on the first node that had such a job, although this machine is in ${own}; name the zone: CronJob.make("${name}", expression, { zone: "${zone}" }, handler)`
      )
  })
})
