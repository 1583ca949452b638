/** Checks the cron expression or interval of a schedule, and computes its times. */
import * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import { InvalidSchedule } from "../../ClusterError.ts"
import type { Schedule } from "../storage/collections.ts"
import type { ScheduleOptions } from "./options.ts"
import { interval, type Times } from "./pure/Occurrence.ts"

type Timing = Schedule["timing"]

const [everyMinMs, everyMaxMs] = [1000, 366 * 86_400_000]
const expressionMaxLength = 256
const cachedMax = 1000

const invalid = (field: InvalidSchedule["field"], message: string) =>
  Effect.fail(new InvalidSchedule({ field, message }))

/** `hash` spreads the schedules that have the same interval. */
export const timingOf = (
  { cron, every, zone }: ScheduleOptions,
  hash: string
): Effect.Effect<Timing, InvalidSchedule> => {
  if (cron === undefined) {
    const everyMs = Math.round(
      Duration.toMillis(Option.getOrElse(Duration.fromInput(every), () => 0))
    )
    if (!(everyMs >= everyMinMs && everyMs <= everyMaxMs))
      return invalid(
        "every",
        `the interval must be from "1 second" to "366 days", such as "5 minutes"`
      )
    return Effect.succeed({ everyMs, offsetMs: Number.parseInt(hash.slice(0, 12), 16) % everyMs })
  }
  if (typeof zone !== "string" || Option.isNone(DateTime.zoneFromString(zone)))
    return invalid(
      "zone",
      `${JSON.stringify(zone)} is not a time zone; use "UTC", or a name such as "Europe/Berlin"`
    )
  const issue = issueOf(String(cron))
  if (issue === undefined) return Effect.succeed({ cron: String(cron).trim(), zone })
  return invalid(
    "cron",
    `the cron expression is invalid: ${issue}; write minute, hour, day, month and weekday, such as "0 6 * * *" for 6:00 each day`
  )
}

const issueOf = (expression: string): string | undefined => {
  if (expression.length > expressionMaxLength)
    return `it has more than ${expressionMaxLength} characters`
  // The search for a day that never comes is much slower in other zones.
  const parsed = Cron.parse(expression, "UTC")
  if (Result.isFailure(parsed)) return parsed.failure.message
  return Result.isFailure(Result.try(() => Cron.next(parsed.success, 0)))
    ? "no year has that day"
    : undefined
}

const cached = new Map<string, Times>()

/** Throws if this node does not know the time zone. */
export const timesOf = (timing: Timing): Times => {
  if ("everyMs" in timing) return interval(timing.everyMs, timing.offsetMs)
  const key = `${timing.zone} ${timing.cron}`
  if (cached.has(key)) return cached.get(key)!
  if (cached.size >= cachedMax) cached.clear()
  const parsed = Cron.parseUnsafe(timing.cron, timing.zone)
  const cron = withoutPause(parsed, Option.getOrThrow(parsed.tz))
  // Schedules with one expression are due together, and so ask for the same time.
  let known = { fromMs: Infinity, nextMs: Infinity }
  const times: Times = {
    after: (ms) => {
      if (ms < known.fromMs || ms >= known.nextMs)
        known = { fromMs: ms, nextMs: Cron.next(cron, ms).getTime() }
      return known.nextMs
    },
    latest: (ms) => Cron.prev(cron, Math.floor(ms / 1000) * 1000 + 1).getTime()
  }
  cached.set(key, times)
  return times
}

const hourMs = 3_600_000

/**
 * Effect leaves out the hour that is repeated when the clocks go back. A job for every hour must not pause then, so it
 * gets a fixed offset, which has the same minutes (WF39).
 */
export const withoutPause = (cron: Cron.Cron, zone: DateTime.TimeZone) => {
  const offsetOn = (day: string) =>
    DateTime.zonedOffset(DateTime.setZone(DateTime.makeUnsafe(day), zone))
  const [january, july] = [offsetOn("2026-01-01"), offsetOn("2026-07-01")]
  const isHourly = [cron.hours, cron.days, cron.months, cron.weekdays].every(
    ({ size }) => size === 0
  )
  return isHourly && Math.abs(january - july) === hourMs
    ? Cron.make({ ...cron, tz: DateTime.zoneMakeOffset(january) })
    : cron
}
