/** Reads and prints the moment of a point-in-time restore. A spelling with two meanings is refused, never guessed. */
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"
import { parseDuration } from "../terminal/Flags.ts"
import { parseDate } from "../values/dates.ts"

/** `isRelative`: the same text means a later time when the command is repeated. */
export type Moment =
  | { readonly version: number }
  | { readonly timeMs: number; readonly isRelative?: true }

const hourMs = 3_600_000
const yearMs = 365 * 24 * hourMs

/** Returns the moment, or the cause and the fix as the rest of a sentence that begins with the text. */
export const parse = (input: string, nowMs: number, zone: DateTime.TimeZone): Moment | string => {
  const text = input.trim().toLowerCase().replaceAll(/\s+/g, " ")
  const [, prefix, digits] = /^(v|version ?)?(\d{1,15}|\d{1,3}(?:[,_]\d{3}){1,4})$/.exec(text) ?? []
  if (digits !== undefined)
    return (
      (prefix === undefined && otherMeaning(Number(digits), nowMs)) || {
        version: Number(digits.replaceAll(/\D/g, ""))
      }
    )
  const [, time, name] = /^(.*:.*) ([a-z]+\/[\w/+-]+)$/.exec(text) ?? []
  if (name !== undefined)
    return Option.match(DateTime.zoneMakeNamed(name), {
      onNone: () =>
        "has an unknown time zone; write a name such as Europe/Paris, or an offset such as +01:00",
      onSome: (named) => parseTime(withDate(time!, nowMs, named), named)
    })
  const agoMs = text === "now" ? 0 : parseAgo(text)
  if (agoMs !== undefined) return { timeMs: Math.max(0, nowMs - agoMs), isRelative: true }
  return parseTime(withDate(text, nowMs, zone), zone)
}

const otherMeaning = (number: number, nowMs: number) => {
  const isRecent = (timeMs: number) => Math.abs(timeMs - nowMs) < 3 * yearMs
  const asVersion = `or v${number} for the version`
  if (number > 1900 && isRecent(Date.UTC(number)))
    return `could be a year; write a date and a time, ${asVersion}`
  const timeMs = [number * 1000, number].find((each) => number >= 1e9 && isRecent(each))
  return timeMs && `could be a Unix timestamp; write ${iso(timeMs)} for the time, ${asVersion}`
}

const parseAgo = (text: string) => {
  if (!text.endsWith(" ago")) return undefined
  const parts = text
    .slice(0, -" ago".length)
    .replace(/^an? /, "1 ")
    .replaceAll(/(min|sec)s|(h)rs?/g, "$1$2")
    .split(/(?<=[a-z]),? ?(?:and )?(?=\d)/)
  return Option.getOrUndefined(
    Option.map(Option.all(parts.map(parseDuration)), (all) =>
      Math.round(all.reduce((sum, each) => sum + Duration.toMillis(each), 0))
    )
  )
}

/** Gives a time of day its date, in the zone that the time is in. Also expands the date in a backup's name. */
const withDate = (text: string, nowMs: number, zone: DateTime.TimeZone) => {
  const [, day, time] = /^(?:(today|yesterday) (?:at )?)?(\d\d?:\d\d.*)$/.exec(text) ?? []
  if (time === undefined)
    return text.replace(/^(\d{4})(\d\d)(\d\dt\d\d)(\d\d)(\d\dz)$/, "$1-$2-$3:$4:$5")
  const clock = time.replace(/ ?(z|utc|gmt|[+-][\d:]+)$/, "")
  const offsetMs = clock === time ? offsetAt(nowMs, zone) : msOf(clock) - msOf(time)
  return `${iso(nowMs + offsetMs - (day === "yesterday" ? 24 * hourMs : 0)).slice(0, 10)} ${time}`
}

const msOf = (time: string) => parseDate(`2000-01-01 ${time}`)?.getTime() ?? 0

const parseTime = (text: string, zone: DateTime.TimeZone): Moment | string => {
  const asUtc = parseDate(text)?.getTime()
  if (asUtc === undefined)
    return (parseDate(text, "dmy") ?? parseDate(text, "mdy"))
      ? "does not show the order of day, month and year; write the date as YYYY-MM-DD"
      : `is not a time or a version; write "2027-01-31 14:05:30", "14:05 UTC", "10 minutes ago" or v1234`
  if (!text.includes(":")) return `has no time of day; write "${iso(asUtc).slice(0, 10)} 00:00"`
  const date = parseDate(text, undefined, zone)
  if (date !== undefined) return { timeMs: date.getTime() }
  const [before = 0, after = 0] = [-24, 24].map((hours) => offsetAt(asUtc + hours * hourMs, zone))
  return `${before > after ? "occurs twice" : "does not exist"} in ${DateTime.zoneToString(zone)}, where the clocks change then; write ${iso(asUtc - before)} or ${iso(asUtc - after)}`
}

const zoned = (timeMs: number, zone: DateTime.TimeZone) =>
  DateTime.setZone(DateTime.makeUnsafe(timeMs), zone)

const offsetAt = (timeMs: number, zone: DateTime.TimeZone) =>
  DateTime.zonedOffset(zoned(timeMs, zone))

export const iso = (timeMs: number) => new Date(timeMs).toISOString()

/** With its offset, so that `parse` reads it back on any machine. */
export const local = (timeMs: number, zone: DateTime.TimeZone) =>
  `${iso(timeMs + offsetAt(timeMs, zone)).slice(0, -1)}${DateTime.zonedOffsetIso(zoned(timeMs, zone))}`

/** A `TZ` that has no name in the time zone database still has an offset. */
export const localZone = (): DateTime.TimeZone =>
  Option.getOrElse(
    DateTime.zoneMakeNamed(Intl.DateTimeFormat().resolvedOptions().timeZone ?? ""),
    () => DateTime.zoneMakeOffset(-60_000 * new Date().getTimezoneOffset())
  )

export const inBothZones = (timeMs: number) =>
  `${iso(timeMs)} (local time ${local(timeMs, localZone())})`
