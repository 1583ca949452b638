/**
 * Bounds how many image jobs (calls of `Carrier.hide` and `Carrier.find`) run, how many wait, and how much
 * memory they take together (IM8).
 *
 * A job counts until its effect has ended. A decoder cannot be interrupted, so this may be after the caller
 * has cancelled. Memory is reserved in two parts: the input size on admission, and the working memory once
 * the running job knows how much it needs.
 */
import { Overloaded } from "@distri/rpc/request/RpcError"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import { JobTooLarge } from "./ImageError.ts"

export interface Limits {
  readonly concurrency: number
  readonly queuedMax: number
  readonly memoryMaxBytes: number
}

/** Reserves `bytes` more for this job, until it ends. */
export type Reserve = (bytes: number) => Effect.Effect<void, Overloaded | JobTooLarge>

export interface Admission {
  readonly run: <A, E, R>(
    inputBytes: number,
    job: (reserve: Reserve) => Effect.Effect<A, E, R>
  ) => Effect.Effect<A, E | Overloaded | JobTooLarge, R>

  /** For tests: the number of running and waiting jobs, and the bytes that they have reserved. */
  readonly usage: () => { readonly jobs: number; readonly bytes: number }
}

/** The memory that one job has reserved so far. */
interface Reservation {
  bytes: number
}

const retryAfterMinMs = 50
const retryAfterMaxMs = 5000
/** The weight of the latest job's duration in the moving average. */
const smoothingFactor = 1 / 8

export const make = (limits: Limits): Admission => {
  const permits = Semaphore.makeUnsafe(limits.concurrency)
  const jobsMax = limits.concurrency + limits.queuedMax
  let jobCount = 0
  let reservedBytes = 0
  /** The exponential moving average of the duration of successful jobs. */
  let averageMs = retryAfterMinMs

  const failOverloaded = (reason: "queue" | "memory") =>
    Effect.fail(
      new Overloaded({
        reason,
        // Estimates when the current jobs will be done.
        retryAfterMs: Math.min(
          retryAfterMaxMs,
          Math.max(retryAfterMinMs, (averageMs * jobCount) / limits.concurrency)
        )
      })
    )

  /** Reserves the bytes and returns undefined. If they do not fit, returns an effect that fails. */
  const tryReserve = (reservation: Reservation, extraBytes: number) => {
    const needBytes = reservation.bytes + extraBytes
    if (needBytes > limits.memoryMaxBytes)
      return Effect.fail(new JobTooLarge({ needBytes, maxBytes: limits.memoryMaxBytes }))
    if (reservedBytes + extraBytes > limits.memoryMaxBytes) return failOverloaded("memory")
    reservedBytes += extraBytes
    reservation.bytes += extraBytes
    return undefined
  }

  const reserveFor =
    (reservation: Reservation): Reserve =>
    (extraBytes) =>
      Effect.suspend((): ReturnType<Reserve> => tryReserve(reservation, extraBytes) ?? Effect.void)

  // Checks and counts in one step, because a fiber can be preempted between two steps.
  const admit = (inputBytes: number) =>
    Effect.suspend((): Effect.Effect<Reservation, Overloaded | JobTooLarge> => {
      if (jobCount >= jobsMax) return failOverloaded("queue")
      const reservation: Reservation = { bytes: 0 }
      const failure = tryReserve(reservation, inputBytes)
      if (failure !== undefined) return failure
      jobCount++
      return Effect.succeed(reservation)
    })

  const release = (reservation: Reservation) =>
    Effect.sync(() => {
      jobCount--
      reservedBytes -= reservation.bytes
    })

  const recordDuration = <A, E, R>(job: Effect.Effect<A, E, R>) =>
    Effect.gen(function* () {
      const start = yield* Clock.monotonicTimeNanos
      const result = yield* job
      const elapsedMs = Number((yield* Clock.monotonicTimeNanos) - start) / 1_000_000
      averageMs += (elapsedMs - averageMs) * smoothingFactor
      return result
    })

  return {
    usage: () => ({ jobs: jobCount, bytes: reservedBytes }),
    run: (inputBytes, job) =>
      Effect.acquireUseRelease(
        admit(inputBytes),
        (reservation) => permits.withPermit(recordDuration(job(reserveFor(reservation)))),
        release
      )
  }
}
