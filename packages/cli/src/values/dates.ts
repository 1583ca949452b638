/** Parses spreadsheet dates. `Date.parse` would guess the order of day and month, and accept 30 February. */
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"

export const dateOrders = ["dmy", "mdy", "ymd"] as const
export type DateOrder = (typeof dateOrders)[number]

const months =
  "january february march april may june july august september october november december".split(" ")

const weekday = "(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?"
const time = String.raw`(?:(?:T|,?\s+)(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?\s?(?<meridiem>[ap]m)?\s?(?<offset>Z|UTC|GMT|[+-](?:0\d|1[0-4])(?::?[0-5]\d)?)?)?`

/** `a`, `b` and `c` are day, month and year, in an order that the text does not show. */
const patterns = [
  /(?<year>\d{4})([-/.])(?<month>\d\d?)\2(?<day>\d\d?)/,
  /(?<a>\d\d?)([-/.])(?<b>\d\d?)\2(?<c>\d{4}|\d\d)/,
  /(?<day>\d\d?)(?:\.|st|nd|rd|th)?[- ](?<monthName>[a-z]{3,9})\.?[- ](?<year>\d{4}|\d\d)/,
  /(?<monthName>[a-z]{3,9})\.? (?<day>\d\d?)(?:st|nd|rd|th)?,? (?<year>\d{4})/
].map(({ source }) => new RegExp(`^${weekday}${source}${time}$`, "i"))

const partsOf = (text: string) => patterns.find((pattern) => pattern.test(text))?.exec(text)?.groups

/** Whether `text` is a date with a year of two digits, which shows neither its century nor its order. */
export const hasShortYear = (text: string): boolean => {
  const parts = /^\d{4}/.test(text) ? undefined : partsOf(text)
  return (parts?.["year"] ?? parts?.["c"])?.length === 2
}

/** A fast path for ISO 8601 in UTC, which `Date` reads much faster than the patterns do. */
const isoUtc = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{3})?Z$/

/**
 * Returns undefined for an invalid date, and for one that needs an `order` and has none: 25/12/2026, or any
 * with a year of two digits. A time without an offset is in `timeZone` (default UTC); it is invalid if the
 * clocks there skip or repeat it.
 */
export const parseDate = (
  text: string,
  order?: DateOrder,
  timeZone?: DateTime.TimeZone
): Date | undefined => {
  if (isoUtc.test(text)) {
    const date = new Date(text)
    return isOnDay(date, text.slice(8, 10)) ? date : undefined
  }
  const parts = partsOf(text)
  if (parts === undefined) return undefined
  const {
    fraction = "",
    hour = 0,
    meridiem,
    minute = "00",
    monthName,
    offset,
    second = "00"
  } = parts
  const field = (name: "day" | "month" | "year") =>
    parts[name] ?? (order && parts["abc"[order.indexOf(name[0]!)]!])
  const [day, year = ""] = [field("day"), field("year")]
  // 26-Jan-31 is read day first, so it needs an order that allows that.
  if (monthName && year.length === 2 && (order ?? "ymd") === "ymd") return undefined
  if (year.length < 2 || day?.length === 4) return undefined
  const month = monthName
    ? 1 + months.findIndex((full) => full.startsWith(monthName.toLowerCase()))
    : field("month")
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
  if (timeZone === undefined) return asUtc
  // A day without a time begins when the clocks allow it.
  const disambiguation = parts["hour"] === undefined ? "compatible" : "reject"
  const zoned = DateTime.makeZoned(asUtc, { timeZone, adjustForTimeZone: true, disambiguation })
  return Option.getOrUndefined(Option.map(zoned, DateTime.toDateUtc))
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

/** False for an invalid `Date`, and for one that rolled over, as 30 February does into March. */
const isOnDay = (date: Date, day: string | undefined) => date.getUTCDate() === Number(day)

const pad = (part: string | number | undefined) => String(part).padStart(2, "0")

/** Returns 0 for Z, UTC and GMT. */
const offsetMinutes = (offset: string) => {
  const [, sign, hours = 0, minutes = 0] = /([+-])(\d\d):?(\d\d)?/.exec(offset) ?? []
  return (sign === "-" ? -1 : 1) * (60 * Number(hours) + Number(minutes))
}
