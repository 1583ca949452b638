/** The errors by which the handler of a job or a cron run decides on its next attempt. */
import * as Data from "effect/Data"
import type * as Duration from "effect/Duration"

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
export class UnrecoverableError extends Data.TaggedError("UnrecoverableError")<Reason> {}

/**
 * Fails this attempt, and delays the next one by `delay`, as for a `Retry-After` header. The attempt counts towards
 * `maxAttempts`. Unless `delay` is positive and finite, the usual schedule applies.
 *
 * @category errors
 */
export class RetryAfterError extends Data.TaggedError("RetryAfterError")<
  Reason & { readonly delay: Duration.Input }
> {}
