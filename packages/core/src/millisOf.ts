/** Parses the durations in user-supplied options. */
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"

/** Converts a duration option to milliseconds. Throws if JavaScript code passes an invalid value. */
export const millisOf = (duration: Duration.Input): number => {
  // A fast path that allocates no `Duration`.
  if (Number.isSafeInteger(duration)) return duration as number
  const parsed = Duration.fromInput(duration)
  if (Option.isNone(parsed) || Number.isNaN(duration)) {
    const text = typeof duration === "string" ? `"${duration}"` : String(duration)
    throw new TypeError(
      `${text} is not a duration; write it like "3 seconds" or "500 millis", or as a number of milliseconds`
    )
  }
  return Duration.toMillis(parsed.value)
}
