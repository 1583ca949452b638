/**
 * Chooses the timestamp that a leader gives its entries: the wall clock, protected against forward jumps.
 *
 * These timestamps, called log time, decide when documents expire. Log time never goes back, so a clock that
 * was a day ahead for one second would permanently expire everything that is due by tomorrow. To prevent
 * that, log time advances by at most the elapsed time plus a small allowance. A node that has neither
 * proposed nor received an entry since it started does not know the elapsed time, and trusts its wall clock.
 */
import type { Message } from "@distri/raft/Message"

/** The capacity of the allowance: a token bucket for catching up, which refills by 1 ms per ms. */
const allowanceMaxMs = 5000
/** If the wall clock is this far ahead of log time, `onJump` is called to warn the operator. */
const jumpMinMs = 60_000

/** The options of a `LogClock`. */
export interface Clocks {
  /** The timestamp of the newest entry that this node had when it started. */
  readonly restoredMs: number
  /** A monotonic clock. */
  readonly nowMs: () => number
  readonly wallMs: () => number
  /**
   * The total time for which the machine was suspended, which Linux's monotonic clock excludes. Read again
   * only if the wall clock seems to be ahead.
   */
  readonly suspendedMs: () => number
  readonly onJump: (aheadMs: number) => void
}

export class LogClock {
  readonly #options: Clocks
  #logTimeMs: number
  /** The monotonic time at which `#logTimeMs` was last set. Undefined until `observe` or `next` sets it. */
  #updatedAtMs: number | undefined = undefined
  /** The unused part of the allowance, at most `allowanceMaxMs`. */
  #allowanceMs = allowanceMaxMs
  /** The last value read from `suspendedMs`. */
  #lastSuspendedMs: number
  /** Whether `onJump` was called since log time last caught up with the wall clock. */
  #isJumpReported = false

  constructor(options: Clocks) {
    this.#options = options
    this.#logTimeMs = options.restoredMs
    this.#lastSuspendedMs = options.suspendedMs()
  }

  /** Advances log time to the timestamp of the entries or the snapshot that a leader has sent. */
  observe(message: Message): void {
    const timeMs = timeOf(message)
    if (timeMs === undefined || timeMs < this.#logTimeMs) return
    this.#logTimeMs = timeMs
    this.#updatedAtMs = this.#options.nowMs()
  }

  /** Advances log time, and returns the timestamp for an entry that is proposed now. */
  next(): number {
    const nowMs = this.#options.nowMs()
    const wallMs = this.#options.wallMs()
    if (this.#updatedAtMs === undefined) this.#logTimeMs = Math.max(this.#logTimeMs, wallMs)
    else this.#advance(wallMs, nowMs - this.#updatedAtMs)
    this.#updatedAtMs = nowMs
    return Math.floor(this.#logTimeMs)
  }

  #advance(wallMs: number, awakeMs: number): void {
    const allowanceMs = Math.min(allowanceMaxMs, this.#allowanceMs + awakeMs)
    const expectedIfAwakeMs = this.#logTimeMs + awakeMs
    const isWallClockAhead = wallMs > expectedIfAwakeMs + allowanceMs
    const expectedMs = isWallClockAhead
      ? expectedIfAwakeMs + this.#newlySuspendedMs()
      : expectedIfAwakeMs
    const timeMs = Math.max(this.#logTimeMs, Math.min(wallMs, expectedMs + allowanceMs))
    this.#allowanceMs = allowanceMs - Math.max(0, timeMs - expectedMs)
    this.#logTimeMs = timeMs
    this.#reportJump(wallMs - timeMs)
  }

  #newlySuspendedMs(): number {
    const suspendedMs = this.#options.suspendedMs()
    const sinceLastReadMs = suspendedMs - this.#lastSuspendedMs
    this.#lastSuspendedMs = suspendedMs
    return sinceLastReadMs
  }

  #reportJump(aheadMs: number): void {
    if (aheadMs <= 0) this.#isJumpReported = false
    if (aheadMs < jumpMinMs || this.#isJumpReported) return
    this.#isJumpReported = true
    this.#options.onJump(aheadMs)
  }
}

/**
 * The latest timestamp in a message. Zero counts as none: a new cloud has no time before its first
 * proposal.
 */
const timeOf = (message: Message): number | undefined => {
  if (message._tag === "App") return message.entries.at(-1)?.time || undefined
  return message._tag === "Snap" ? message.snapshot.time || undefined : undefined
}
