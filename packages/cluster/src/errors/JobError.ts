/** The errors by which the handler of a job or a cron run decides on its next attempt. */
import * as Data from "effect/Data"
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"

interface Reason {
  readonly message: string
  readonly cause?: unknown
}

/**
 * Fails a job or a cron run permanently, however many attempts it has left. It also counts if it is thrown, or is
 * the `cause` of another error.
 *
 * @category errors
 */
export class UnrecoverableError extends Data.TaggedError("UnrecoverableError")<Reason> {
  constructor(reason: Reason | string) {
    super(typeof reason === "string" ? { message: reason } : reason)
  }
}

interface RetryAfter extends Reason {
  readonly delay: Duration.Input
  /**
   * Also delays all other jobs of this job's queue or group, on all nodes. In a queue without groups, `"group"` means
   * the queue. A cron run has neither.
   */
  readonly holdBack?: "queue" | "group" | undefined
}

/**
 * Fails this attempt, and delays the next one by `delay`, as for a `Retry-After` header. The attempt counts towards
 * `maxAttempts`. Unless `delay` is positive and finite, the usual schedule applies. A date, or a string without a
 * unit, throws a `TypeError`.
 *
 * @category errors
 */
export class RetryAfterError extends Data.TaggedError("RetryAfterError")<RetryAfter> {
  constructor(reason: RetryAfter) {
    super(reason)
    const { delay, holdBack, message = reason } = reason
    const misspelled = Object.keys(reason).find(
      (name) => name !== "holdBack" && /^hold_?back$/i.test(name)
    )
    if (misspelled !== undefined)
      throw new TypeError(`a RetryAfterError has no option ${misspelled}; write holdBack`)
    if (holdBack !== undefined && holdBack !== "queue" && holdBack !== "group")
      throw new TypeError(
        `the option holdBack of a RetryAfterError must be "queue" or "group", and not ${JSON.stringify(holdBack)}`
      )
    const lacksUnit = typeof delay === "string" && Option.isNone(Duration.fromInput(delay))
    if (typeof reason === "string" || lacksUnit || Predicate.isDate(delay))
      throw new TypeError(
        `the RetryAfterError ${JSON.stringify(message)} has the delay ${JSON.stringify(delay)}; write { message, delay: "3 seconds" }, or give milliseconds, such as Number(header) * 1000`
      )
  }
}
