import { assert, it } from "@effect/vitest"
import * as DateTime from "effect/DateTime"
import * as Moment from "../../src/restore/moment.ts"

const berlin = DateTime.zoneMakeNamedUnsafe("Europe/Berlin")
/** In Berlin it is February already. */
const nowMs = Date.parse("2027-01-31T23:30:00Z")

const read = (text: string) => {
  const moment = Moment.parse(text, nowMs, berlin)
  if (typeof moment === "string") return moment
  return "version" in moment ? moment.version : Moment.iso(moment.timeMs)
}

it.each([
  [
    "2027-01-31T13:05:00.000Z",
    [
      "2027-01-31T13:05Z",
      "2027-01-31t13:05:00z",
      " 2027-01-31  14:05 ",
      "2027-01-31 13:05 utc",
      "2027-01-31 08:05:00-05",
      "20270131T130500Z",
      "13:05 UTC",
      "2027-01-31 22:05 Asia/Tokyo",
      "08:05 America/New_York",
      "08:05-05:00",
      "yesterday 14:05",
      "31 Jan 2027 2:05 pm"
    ]
  ],
  [
    "2027-01-31T23:20:00.000Z",
    ["00:20", "10 minutes ago", "10 mins ago", "10m ago", "600 Secs ago"]
  ],
  ["2027-01-31T22:30:00.000Z", ["1h ago", "an hour ago", "1 hr ago"]],
  ["2027-01-31T22:00:00.000Z", ["1h 30m ago", "1h30m ago", "1.5 hours ago"]],
  [Moment.iso(nowMs - 1), [Moment.local(nowMs - 1, berlin)]],
  [1_234_567, ["1234567", "1,234,567", "v1234567", "Version 1,234,567"]],
  [2027, ["v2027", "2,027"]]
])("[CB11] reads the spellings of %s", (expected, spellings) => {
  for (const text of spellings) assert.strictEqual(read(text), expected, text)
})

it.each([
  ["2027", "could be a year"],
  [`${nowMs / 1000}`, "Unix timestamp; write 2027-01-31T23:30:00.000Z"],
  [`${nowMs}`, "Unix timestamp"],
  ["02/03/2027 10:00", "YYYY-MM-DD"],
  ["14:05 Europe/Pariss", "unknown time zone"],
  ["2027-01-31", "no time of day"],
  ["2026-10-25 02:30", "write 2026-10-25T00:30:00.000Z or 2026-10-25T01:30:00.000Z"],
  ["2026-03-29 02:30", "does not exist in Europe/Berlin"],
  ...["", "2027-02-30 10:00", "25:00", "14:05 CST", "10 minutes", "1 month ago", "14.05"].map(
    (text) => [text, "is not a time"]
  )
])("[CB11] refuses %j", (text, issue) => assert.include(String(read(text!)), issue!))
