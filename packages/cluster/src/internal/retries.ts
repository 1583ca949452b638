/** Reads from the failure of an attempt what it asks of the next one (WF87). */
import { isOversized } from "@distri/core/unstable/functions/node/LocalMutations"
import * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import { MessageTooLarge } from "../ClusterError.ts"
import { RetryAfterError, UnrecoverableError } from "../JobError.ts"

export const delayMax = Duration.days(100 * 365)
const depthMax = 8

const withCauses = (error: unknown, depth = 0): ReadonlyArray<object> =>
  Predicate.isObject(error) && depth < depthMax
    ? [error, ...withCauses(error["cause"], depth + 1)]
    : []

const wishOf = (error: object): "never" | number | undefined => {
  if (error instanceof UnrecoverableError || error instanceof MessageTooLarge) return "never"
  if (!(error instanceof RetryAfterError)) return isOversized(error) ? "never" : undefined
  const ms = Duration.toMillis(Option.getOrElse(Duration.fromInput(error.delay), () => 0))
  return ms > 0 && ms <= Duration.toMillis(delayMax) ? ms : undefined
}

/** A number is a delay in ms. Undefined leaves it to the schedule, also for an error that throws when it is read. */
export const retryOf = ({ reasons }: Cause.Cause<unknown>): "never" | number | undefined =>
  Result.getOrUndefined(
    Result.try(() =>
      reasons
        .flatMap((reason) => withCauses(Cause.squash(Cause.fromReasons([reason]))))
        .map(wishOf)
        .find(Predicate.isNotUndefined)
    )
  )
