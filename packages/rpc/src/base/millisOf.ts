/** Parses the durations in user-supplied options. */
import * as Duration from "effect/Duration"
import * as Inspectable from "effect/Inspectable"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"

/** Converts a duration option to milliseconds. Throws if JavaScript code passes an invalid value. */
export const millisOf = (duration: Duration.Input): number => {
  // A fast path that allocates no `Duration`.
  if (Number.isSafeInteger(duration)) return duration as number
  const parsed = parseDuration(duration)
  if (parsed === undefined) {
    const text =
      typeof duration === "string" ? `"${duration}"` : Inspectable.toStringUnknown(duration, 0)
    throw new TypeError(
      `${text} is not a duration; write it like "3 seconds" or "500 millis", or as a number of milliseconds`
    )
  }
  return Duration.toMillis(parsed)
}

/** Stricter than Effect, which reads NaN, a date and an unknown unit, as in `{ ms: 500 }`, as zero. */
export const parseDuration = (input: unknown): Duration.Duration | undefined =>
  Number.isNaN(input) || Predicate.isDate(input) || hasUnknownUnit(input)
    ? undefined
    : Option.getOrUndefined(Duration.fromInput(input as Duration.Input))

const units: ReadonlyArray<string> = [
  "weeks",
  "days",
  "hours",
  "minutes",
  "seconds",
  "milliseconds",
  "microseconds",
  "nanoseconds"
] satisfies ReadonlyArray<keyof Duration.DurationObject>

/** The durations of other libraries are classes with fields of their own, or have `years: 0`. */
const hasUnknownUnit = (input: unknown) =>
  Predicate.isObject(input) &&
  Object.getPrototypeOf(input) === Object.prototype &&
  Object.entries(input).some(([unit, amount]) => Boolean(amount) && !units.includes(unit))
