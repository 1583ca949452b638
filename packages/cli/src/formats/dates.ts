/** Parses spreadsheet dates. `Date.parse` would guess the order of day and month, and accept 30 February. */
import * as DateTime from "effect/DateTime"

const months =
  "january february march april may june july august september october november december".split(" ")

const weekday = "(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?"
const time = String.raw`(?:(?:T|,?\s+)(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?\s?(?<meridiem>[ap]m)?\s?(?<offset>Z|UTC|GMT|[+-](?:0\d|1[0-4])(?::?[0-5]\d)?)?)?`

/** `left` and `right` are day and month, in an order that the text does not show. */
const patterns = [
  /(?<year>\d{4})([-/.])(?<month>\d\d?)\2(?<day>\d\d?)/,
  /(?<left>\d\d?)([-/.])(?<right>\d\d?)\2(?<year>\d{4})/,
  /(?<left>\d\d?)\/(?<right>\d\d?)\/(?<year>\d\d)/,
  /(?<day>\d\d)\.(?<month>\d\d)\.(?<year>\d\d)/,
  /(?<day>\d\d?)(?:\.|st|nd|rd|th)?[- ](?<monthName>[a-z]{3,9})\.?[- ](?<year>\d{4}|\d\d)/,
  /(?<monthName>[a-z]{3,9})\.? (?<day>\d\d?)(?:st|nd|rd|th)?,? (?<year>\d{4})/
].map(({ source }) => new RegExp(`^${weekday}${source}${time}$`, "i"))

/** A fast path for ISO 8601 in UTC, which `Date` reads much faster than the patterns do. */
const isoUtc = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{3})?Z$/

/**
 * Returns undefined for an invalid date. A date such as 01/02/2026, or even 25/12/2026, needs `order`, or the
 * result is undefined too. The exception is 01.02.26, a form that is written day first: to apply `order` to
 * it, pass it through `withSlashes`. A time without an offset is in `timeZone` (default UTC).
 */
export const parseDate = (
  text: string,
  order?: "dmy" | "mdy",
  timeZone?: DateTime.TimeZone
): Date | undefined => {
  if (isoUtc.test(text)) {
    const date = new Date(text)
    return isOnDay(date, text.slice(8, 10)) ? date : undefined
  }
  const parts = patterns.find((pattern) => pattern.test(text))?.exec(text)?.groups
  if (parts === undefined || ("left" in parts && order === undefined)) return undefined
  const {
    fraction = "",
    hour = 0,
    left,
    meridiem,
    minute = "00",
    monthName,
    offset,
    right,
    second = "00",
    year = ""
  } = parts
  const day = parts["day"] ?? (order === "dmy" ? left : right)
  const month = monthName
    ? 1 + months.findIndex((full) => full.startsWith(monthName.toLowerCase()))
    : (parts["month"] ?? (order === "dmy" ? right : left))
  // A year of two digits is between 1950 and 2049.
  const century = year.length === 4 ? "" : year < "50" ? "20" : "19"
  const isPm = meridiem?.toLowerCase() === "pm"
  // Accepts the redundant "13:00 pm", but not "13:00 am".
  if (meridiem && Number(hour) > (isPm ? 23 : 12)) return undefined
  const hour24 = meridiem ? (Number(hour) % 12) + (isPm ? 12 : 0) : hour
  const iso = `${century}${year}-${pad(month)}-${pad(day)}T${pad(hour24)}:${minute}:${second}.${fraction.padEnd(3, "0").slice(0, 3)}Z`
  const asUtc = new Date(iso)
  if (!isOnDay(asUtc, day)) return undefined
  if (offset !== undefined) return new Date(asUtc.getTime() - offsetMinutes(offset) * 60_000)
  return timeZone
    ? DateTime.toDateUtc(DateTime.makeZonedUnsafe(asUtc, { timeZone, adjustForTimeZone: true }))
    : asUtc
}

/**
 * Converts an Excel serial date (days since 30 December 1899) to ISO 8601 without an offset. The serial
 * must have five digits, as those from May 1927 on do. Other text is unchanged.
 */
export const excelSerialToIso = (text: string): string => {
  if (!/^\d{5}([.,]\d+)?$/.test(text)) return text
  const seconds = Math.round(Number(text.replace(",", ".")) * 86_400)
  return new Date(Date.UTC(1899, 11, 30, 0, 0, seconds)).toISOString().slice(0, -1)
}

/** Turns 01.02.26, which `parseDate` reads day first, into 01/02/26, which it reads in the given order. */
export const withSlashes = (text: string): string =>
  text.replace(/^(\d\d)\.(\d\d)\.(\d\d)\b/, "$1/$2/$3")

/** False for an invalid `Date`, and for one that rolled over, as 30 February does into March. */
const isOnDay = (date: Date, day: string | undefined) => date.getUTCDate() === Number(day)

const pad = (part: string | number | undefined) => String(part).padStart(2, "0")

/** Returns 0 for Z, UTC and GMT. */
const offsetMinutes = (offset: string) => {
  const [, sign, hours = 0, minutes = 0] = /([+-])(\d\d):?(\d\d)?/.exec(offset) ?? []
  return (sign === "-" ? -1 : 1) * (60 * Number(hours) + Number(minutes))
}
