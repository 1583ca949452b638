/** Checks the cron expression or interval of a schedule, and computes its times. */
import * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import { InvalidSchedule } from "../errors/ClusterError.ts"
import { nextTime, offsetOf } from "../entities/cronTimes.ts"
import type { Schedule } from "../storage/collections.ts"
import { dateOf } from "../storage/envelopes.ts"
import type { ScheduleOptions } from "./options.ts"
import { interval, type Times } from "./pure/Occurrence.ts"

type Timing = Schedule["timing"]

const [everyMinMs, everyMaxMs] = [1000, 366 * 86_400_000]
const expressionMaxLength = 256
const zoneMaxLength = 64
const cachedMax = 1000

const invalid = (field: InvalidSchedule["field"], message: string) =>
  Effect.fail(new InvalidSchedule({ field, message }))

/** Effect keeps a formatter for each spelling of a name, for ever. It reads an offset only after an upper-case `GMT`. */
const zoneOf = (zone: string) =>
  DateTime.zoneFromString(zone.startsWith("GMT") ? zone : zone.toLowerCase())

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
  const advice = `use "UTC", or a name such as "Europe/Berlin"`
  if (typeof zone === "string" && zone.length > zoneMaxLength)
    return invalid("zone", `a time zone has at most ${zoneMaxLength} characters; ${advice}`)
  if (typeof zone !== "string" || Option.isNone(zoneOf(zone)))
    return invalid("zone", `${JSON.stringify(zone)} is not a time zone; ${advice}`)
  // The runtime takes "BST" for Bangladesh.
  if (/^(?!utc|gmt)[a-z]{3}$/i.test(zone))
    return invalid("zone", `the abbreviation "${zone}" may mean several time zones; ${advice}`)
  const text = String(cron).trim()
  const expression = macros.get(text.toLowerCase()) ?? text
  const issue = issueOf(expression)
  if (issue === undefined) return Effect.succeed({ cron: expression, zone })
  return invalid("cron", `the cron expression is invalid: ${issue}`)
}

const macros = new Map([
  ["@hourly", "0 * * * *"],
  ["@daily", "0 0 * * *"],
  ["@weekly", "0 0 * * 0"],
  ["@monthly", "0 0 1 * *"],
  ["@yearly", "0 0 1 1 *"]
])

const fields = [
  ["second", "0 to 59", "0-30"],
  ["minute", "0 to 59", "0-30"],
  ["hour", "0 to 23", "9-17"],
  ["day", "1 to 31", "1-15"],
  ["month", "1 to 12 or JAN to DEC", "JAN-MAR"],
  ["weekday", "0 to 7 or SUN to SAT", "MON-FRI"]
] as const

const issueOf = (expression: string): string | undefined => {
  if (expression.length > expressionMaxLength)
    return `it has more than ${expressionMaxLength} characters`
  // The search for a day that never comes is much slower in other zones.
  const parsed = Cron.parse(expression, "UTC")
  if (Result.isSuccess(parsed))
    return Result.isFailure(Result.try(() => Cron.next(parsed.success, 0)))
      ? "no year has that day"
      : undefined
  const parts = expression.split(/\s+/)
  const alone = (at: number) => parts.map((part, each) => (each === at ? part : "*")).join(" ")
  const wrong = parts.findIndex((_, at) => Result.isFailure(Cron.parse(alone(at), "UTC")))
  if (parts.length < 5 || parts.length > 6 || wrong === -1 || /,(\s|$)|\s,/.test(expression))
    return `write minute, hour, day, month and weekday, with spaces only between them, such as "0 6,18 * * *"`
  const [name, values, range] = fields.slice(-parts.length)[wrong]!
  return `the ${name} cannot be ${JSON.stringify(parts[wrong])}; write *, ${values}, an ascending range such as ${range}, a list with commas, or a step such as */2`
}

/** The fields of a schedule whose next occurrence is at `ms`. */
export const dueAt = (timing: Timing, ms: number): Pick<Schedule, "at" | "localMs"> => {
  const localMs = timesOf(timing).localOf?.(ms)
  return { at: dateOf(ms), ...(localMs !== undefined && { localMs }) }
}

const cached = new Map<string, Times>()

/** Throws if this node does not know the time zone. */
export const timesOf = (timing: Timing): Times => {
  if ("everyMs" in timing) return interval(timing.everyMs, timing.offsetMs)
  const key = `${timing.zone} ${timing.cron}`
  if (cached.has(key)) return cached.get(key)!
  if (cached.size >= cachedMax) cached.clear()
  const cron = withoutPause(Cron.parseUnsafe(timing.cron, Option.getOrThrow(zoneOf(timing.zone))))
  // Schedules with one expression are due together, and so ask for the same times.
  let next = { fromMs: Infinity, ms: Infinity }
  let latest = { ms: 0, ofSecond: NaN }
  const times: Times = {
    after: (ms) => {
      if (ms < next.fromMs || ms >= next.ms) next = { fromMs: ms, ms: nextTime(cron, ms) }
      return next.ms
    },
    latest: (ms) => {
      const ofSecond = Math.floor(ms / 1000)
      if (ofSecond !== latest.ofSecond) {
        latest = { ofSecond, ms: Cron.prev(cron, ofSecond * 1000 + 1).getTime() }
        // A time that was left out may have run since.
        while (times.after(latest.ms) <= ms) latest.ms = times.after(latest.ms)
      }
      return latest.ms
    },
    localOf: (ms) => (isHourly(cron) ? undefined : ms + offsetOf(cron, ms))
  }
  cached.set(key, times)
  return times
}

const isHourly = ({ hours }: Cron.Cron) => hours.size % 24 === 0

/** By default, Effect leaves out the hour that is repeated when the clocks go back. A job for every hour must not pause then (WF39). */
export const withoutPause = (cron: Cron.Cron): Cron.Cron =>
  isHourly(cron)
    ? Cron.make({ ...cron, tz: Option.getOrUndefined(cron.tz), onDstOverlap: "both" })
    : cron
