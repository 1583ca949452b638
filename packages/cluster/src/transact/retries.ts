/** Reads from the failure of an attempt what it asks of the next one (WF87). */
import { isWrongDimensions } from "@distri/database/collection/schema/vectorFields"
import { isOversized } from "@distri/functions/node/LocalMutations"
import * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import { MessageTooLarge } from "../errors/ClusterError.ts"
import { RetryAfterError, UnrecoverableError } from "../errors/JobError.ts"

export const delayMax = Duration.days(100 * 365)
const depthMax = 8

const withCauses = (error: unknown, depth = 0): ReadonlyArray<object> =>
  Predicate.isObject(error) && depth < depthMax
    ? [error, ...withCauses(error["cause"], depth + 1)]
    : []

const errorOf = (reason: Cause.Reason<unknown>) => Cause.squash(Cause.fromReasons([reason]))

/** The mistakes of a program that every attempt would repeat. */
const isIncurable = (error: object) =>
  error instanceof MessageTooLarge || isOversized(error) || isWrongDimensions(error)

const wishOf = (error: object): "never" | number | undefined => {
  if (error instanceof UnrecoverableError || isIncurable(error)) return "never"
  if (!(error instanceof RetryAfterError)) return undefined
  const ms = Duration.toMillis(Option.getOrElse(Duration.fromInput(error.delay), () => 0))
  return ms > 0 && ms <= Duration.toMillis(delayMax) ? ms : undefined
}

/** A number is a delay in ms. Undefined leaves it to the schedule, also for an error that throws when it is read. */
export const retryOf = ({ reasons }: Cause.Cause<unknown>): "never" | number | undefined =>
  Result.getOrUndefined(
    Result.try(() =>
      reasons
        .flatMap((reason) => withCauses(errorOf(reason)))
        .map(wishOf)
        .find(Predicate.isNotUndefined)
    )
  )

/** What a `RetryAfterError` asks to hold back. Without `delayMs`, the schedule decides for how long. */
export const holdBackOf = ({ reasons }: Cause.Cause<unknown>) =>
  Result.getOrUndefined(
    Result.try(() => {
      const error = reasons
        .flatMap((reason) => withCauses(errorOf(reason)))
        .find((each): each is RetryAfterError => each instanceof RetryAfterError && !!each.holdBack)
      return error && { scope: error.holdBack!, delayMs: wishOf(error) as number | undefined }
    })
  )

/** Whether the handler has chosen to fail permanently, and nothing else has gone wrong. */
export const isDeliberate = ({ reasons }: Cause.Cause<unknown>): boolean =>
  Result.getOrElse(
    Result.try(() =>
      reasons.every((reason) => {
        if (reason._tag === "Interrupt") return true
        const errors = withCauses(errorOf(reason))
        return (
          errors.some((each) => each instanceof UnrecoverableError) && !errors.some(isIncurable)
        )
      })
    ),
    () => false
  )

const unwrap = (reason: Cause.Reason<unknown>) => {
  const error = errorOf(reason)
  return Cause.isUnknownError(error) && error.cause instanceof Error
    ? Cause.makeFailReason(error.cause).annotate(Cause.reasonAnnotations(reason))
    : reason
}

/** `Effect.try` and `Effect.tryPromise` wrap a thrown error in one that says nothing. */
export const unwrapped = (cause: Cause.Cause<unknown>): Cause.Cause<unknown> =>
  Result.getOrElse(
    Result.try(() => Cause.fromReasons(cause.reasons.map(unwrap))),
    () => cause
  )
