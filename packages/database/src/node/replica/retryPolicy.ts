/**
 * Decides how long a node retries a database request. Each write gets one `RetryPlan`, made from its timeout.
 *
 * - An append that the replicated log rejected did not happen. If the reason is transient, it is retried for
 *   most of the timeout (see also `unavailableMaxMs`), and then fails with the log's error.
 * - An append of unknown outcome is retried under the same id, so that it takes effect once. If the caller
 *   can try another node, a node without a leader gives up early. Otherwise it retries until just before the
 *   timeout.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { AppendError, Unavailable } from "@distri/log/protocol/ReplicatedLog"

/** A `remote` caller can retry its write on another node. A `local` caller has only this node. */
export type Caller = "local" | "remote"

export interface RetryPlan {
  readonly timeoutMs: number
  /**
   * How long until the write fails with `Ambiguous` (outcome unknown). Slightly less than the timeout, so
   * that the error still reaches the caller.
   */
  readonly giveUpMs: number
  /**
   * How long a write of unknown outcome waits for a leader, or for this node to resume applying entries,
   * before the caller should try another node. `undefined` if the caller is local or has no time for that.
   */
  readonly redirectAfterMs: number | undefined
}

/** A request with less time left is not redirected to another node: it gets this node's error. */
export const redirectMinMs = 1000

/** A majority elects a leader within this time, so a node that still has none is probably partitioned. */
const redirectAfterMaxMs = 2000

/**
 * How long `Unavailable` is retried: long enough for a second election round. After that, another node is
 * more likely to help.
 */
const unavailableMaxMs = 5000

export const makePlan = (timeout: Duration.Input, caller: Caller): RetryPlan => {
  const timeoutMs = Duration.toMillis(timeout)
  const redirectAfterMs = Math.min(timeoutMs * 0.2, redirectAfterMaxMs)
  const canRedirect = caller === "remote" && timeoutMs - redirectAfterMs > redirectMinMs
  return {
    timeoutMs,
    giveUpMs: timeoutMs - Math.min(timeoutMs * 0.05, 500),
    redirectAfterMs: canRedirect ? redirectAfterMs : undefined
  }
}

type Append<A> = Effect.Effect<A, AppendError>

/** Runs `firstAttempt`, and then retries with `append` while the log rejects it for a transient reason. */
export const retryRejected = <A>(
  plan: RetryPlan,
  append: Append<A>,
  firstAttempt = append
): Append<A> =>
  Effect.catchIf(firstAttempt, isRetryable, () =>
    Effect.retry(append, { while: isRetryable, schedule: rejectionBackoff(plan.timeoutMs) })
  )

/**
 * Retries `append` after an attempt whose outcome is unknown, for 90 % of the timeout. Every error is
 * retried, with one exception: if the caller can try another node, the retries stop once this node has had no
 * leader for `redirectAfterMs`.
 */
export const retryUnknown = <A>(plan: RetryPlan, append: Append<A>): Append<A> => {
  const { redirectAfterMs, timeoutMs } = plan
  const backoffUpTo = (duration: number) => Schedule.upTo(backoff(timeoutMs), { duration })
  const schedule = backoffUpTo(timeoutMs * 0.9)
  if (redirectAfterMs === undefined) return Effect.retry(retryRejected(plan, append), schedule)
  const appendUntilRedirect = Effect.catchIf(append, isRetryable, () =>
    Effect.retry(append, { while: isRetryable, schedule: backoffUpTo(redirectAfterMs) })
  )
  return Effect.retry(appendUntilRedirect, { while: (error) => !isLeaderless(error), schedule })
}

/** Retries a read while the log is unavailable for a transient reason. */
export const retryTransient = <A>(read: Effect.Effect<A, Unavailable>, timeout: Duration.Input) =>
  // Few reads fail, so only those build a schedule.
  Effect.catchIf(read, isTransient, () =>
    Effect.retry(read, {
      while: isTransient,
      schedule: rejectionBackoff(Duration.toMillis(timeout))
    })
  )

/** Ends well before `giveUpMs`, so that the caller gets the log's error instead of `Ambiguous`. */
const rejectionBackoff = (timeoutMs: number) =>
  Schedule.while(
    backoff(timeoutMs),
    ({ elapsed, input }: Schedule.Metadata<unknown, AppendError>) =>
      // If the leader's log is full, another node cannot help, so keep retrying here.
      elapsed < Math.min(timeoutMs * 0.8, input._tag === "Overloaded" ? Infinity : unavailableMaxMs)
  )

/** Exponential, with a cap on the delay, so that the last attempt still starts before the timeout. */
const backoff = (timeoutMs: number) =>
  Schedule.min([
    Schedule.exponential("20 millis"),
    Schedule.spaced(Math.min(200, timeoutMs / 20))
  ]).pipe(Schedule.jittered)

const leaderlessReasons: ReadonlyArray<Unavailable["reason"]> = ["NoLeader", "NoQuorum", "Joining"]

/** Whether the cause usually clears by itself: an election, startup, or storage that awaits compaction. */
const isTransient = ({ reason }: Unavailable): boolean =>
  leaderlessReasons.includes(reason) || reason === "StorageFull"

/** Whether the append did not happen, and may succeed soon. */
const isRetryable = (error: AppendError): boolean =>
  error._tag === "Overloaded" || (error._tag === "Unavailable" && isTransient(error))

const isLeaderless = (error: AppendError): boolean =>
  error._tag === "Unavailable" && leaderlessReasons.includes(error.reason)
