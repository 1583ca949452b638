/** Tells how long the sessions of the signed-in users will last, since a skip of the clocks could end them. */
import * as DateTime from "effect/DateTime"
import { isTime, type Memory, type Value } from "./Memory.ts"

const endOf = ({ name, value }: Value): ReadonlyArray<number> => {
  if (!/expir|until|^exp$/i.test(name)) return []
  if (isTime(value)) return [DateTime.toEpochMillis(DateTime.makeUnsafe(value))]
  return typeof value === "number" ? [value] : []
}

/** The time until the first expiry in a user, or in a document that a user names. */
export const sessionsLastMs = (memory: Memory): number => {
  const named = memory.signedIn.flatMap(({ values }) =>
    values.flatMap(({ value }) => memory.withId(value))
  )
  const ends = [...memory.signedIn, ...named].flatMap(({ values }) => values.flatMap(endOf))
  return Math.min(...ends.map((endMs) => endMs - memory.nowMs).filter((ms) => ms > 0))
}
