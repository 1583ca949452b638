/** Renews the leases of this node's jobs. A lease is the job's due time (`at`), so a dead worker's job becomes due again. */
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { type Job, retryTransient } from "../storage/collections.ts"
import { monotonicMs } from "../leases/runnerStorage.ts"
import type { ClaimedJob, Slot } from "../storage/currentWork.ts"
import type { Consumer } from "./consumer.ts"
import { followJobs } from "./changes.ts"

/** A job that this node has claimed. */
export interface Held {
  /** Its `at` is the time at which it was due. */
  readonly job: Job
  /** The version of its claim. The replica may apply earlier changes after the claim has returned. */
  readonly rev: number
  /** When the write began that has last extended the lease, by `monotonicMs`. */
  renewedAtMs: number
  /** Opens when the stored job has another claim, or none. */
  readonly lost: Latch.Latch
  /** Opens when the job is withdrawn, but keeps its claim for this attempt. */
  readonly withdrawn: Latch.Latch
  readonly decoded: ClaimedJob["decoded"]
  /** Whether the limits of its queue still allow the start. */
  mayStart?: () => Effect.Effect<boolean>
  slot?: Slot
  /** Set if a pause or a limit has prevented the start. */
  isUnstarted?: boolean
  /** Set when `take` returns the job. */
  isTaken?: boolean
  /** Takes the claim off the rates that it counts towards. */
  refund?: Effect.Effect<void> | undefined
}

const awaitExpiry = Effect.fnUntraced(function* (held: Held, leaseMs: number) {
  while (true) {
    const leftMs = held.renewedAtMs + leaseMs - (yield* monotonicMs)
    if (leftMs <= 0) return
    yield* Effect.sleep(leftMs)
  }
})

/** Keeps the leases of the jobs in `all`, and notices when one is lost. */
export const makeLeases = Effect.fnUntraced(function* (
  leaseMs: number,
  extend: (job: Job) => Effect.Effect<boolean, WriteError>
) {
  const all = new Map<string, Held>()
  const hasAny = Latch.makeUnsafe()
  yield* followJobs({
    onChange: ({ after, id, index }) => {
      const held = all.get(id)
      if (held === undefined || index <= held.rev) return
      if (after?.document["claim"] !== held.job.claim) held.lost.openUnsafe()
      else if (after?.document["isWithdrawn"] === true) held.withdrawn.openUnsafe()
    },
    // The next renewal tells.
    onMissed: () => {}
  })

  const renew = Effect.fnUntraced(function* (held: Held) {
    const startMs = yield* monotonicMs
    const isOwn = yield* extend(held.job)
    if (isOwn) held.renewedAtMs = startMs
    else held.lost.openUnsafe()
    return isOwn
  })

  // A lease is renewed within a third of its time. Most jobs have ended before they are old enough.
  yield* Effect.gen(function* () {
    if (all.size === 0) hasAny.closeUnsafe()
    yield* Effect.andThen(hasAny.await, Effect.sleep(leaseMs / 4))
    const beforeMs = (yield* monotonicMs) - leaseMs / 12
    const old = [...all.values()].filter(
      (held) => held.renewedAtMs <= beforeMs && !held.lost.isOpen()
    )
    yield* Effect.forEach(old, (held) => Effect.ignore(renew(held)), { concurrency: "unbounded" })
  }).pipe(Effect.forever, Effect.forkScoped)

  return {
    hold: (job: Job, rev: number, renewedAtMs: number, decoded = {}): Held => {
      const held = {
        job,
        rev,
        renewedAtMs,
        decoded,
        lost: Latch.makeUnsafe(),
        withdrawn: Latch.makeUnsafe()
      }
      all.get(job._id)?.lost.openUnsafe()
      all.set(job._id, held)
      hasAny.openUnsafe()
      return held
    },
    drop: (held: Held): void => {
      if (all.get(held.job._id) === held) all.delete(held.job._id)
    },
    /** A node that was frozen since its claim may have lost the job (WF14). */
    isStillHeld: (held: Held) =>
      Effect.flatMap(monotonicMs, (nowMs) =>
        nowMs - held.renewedAtMs < leaseMs / 2 ? Effect.succeed(true) : retryTransient(renew(held))
      ),
    jobOf: (held: Held): ClaimedJob => ({
      ...held.job,
      decoded: held.decoded,
      claim: held.job.claim!,
      heldSlot: held.slot,
      isLeased: Effect.map(monotonicMs, (nowMs) => nowMs - held.renewedAtMs < leaseMs)
    }),
    /** Waits until another worker may have the job, or an `interruptible` one is withdrawn. */
    awaitLoss: (held: Held, { interruptible }: Consumer) =>
      Effect.suspend(() => {
        const loss = Effect.raceFirst(held.lost.await, awaitExpiry(held, leaseMs))
        return interruptible ? Effect.raceFirst(loss, held.withdrawn.await) : loss
      })
  }
})
