/**
 * Chooses the timestamp that a leader gives its entries: the wall clock, protected against forward jumps.
 *
 * Log time never goes back, so a clock that was a day ahead for one second would permanently expire
 * everything that is due by tomorrow. To prevent that, log time advances by at most the elapsed time plus a
 * small allowance. For the first entry after a start, the elapsed time is unknown and the wall clock is
 * trusted.
 */
import type { Message } from "@distri/raft/Message"

/** Log time may catch up with the wall clock by this much at once, and after that at double speed. */
const catchUpMaxMs = 5000
/** If the wall clock is this far ahead of log time, `onJump` is called to warn the operator. */
const jumpMinMs = 60_000

export interface Clocks {
  /** The timestamp of the newest entry that this node had when it started. */
  readonly restoredMs: number
  /** Monotonic. */
  readonly nowMs: () => number
  readonly wallMs: () => number
  /**
   * The total time for which the machine was suspended, which Linux's monotonic clock excludes. Read again
   * only if the wall clock seems to be ahead.
   */
  readonly asleepMs: () => number
  readonly onJump: (aheadMs: number) => void
}

export class LogClock {
  readonly #clocks: Clocks
  #timeMs: number
  #atMs: number | undefined = undefined
  #catchUpMs = catchUpMaxMs
  #countedMs: number
  #hasJumped = false

  constructor(clocks: Clocks) {
    this.#clocks = clocks
    this.#timeMs = clocks.restoredMs
    this.#countedMs = clocks.asleepMs()
  }

  /** Advances log time to the timestamp of the entries or the snapshot that a leader has sent. */
  received(message: Message): void {
    const timeMs = timeOf(message)
    if (timeMs === undefined || timeMs < this.#timeMs) return
    this.#timeMs = timeMs
    this.#atMs = this.#clocks.nowMs()
  }

  /** The time of an entry that is proposed now. */
  next(): number {
    const nowMs = this.#clocks.nowMs()
    const wallMs = this.#clocks.wallMs()
    if (this.#atMs === undefined) this.#timeMs = Math.max(this.#timeMs, wallMs)
    else this.#advance(wallMs, nowMs - this.#atMs)
    this.#atMs = nowMs
    return Math.floor(this.#timeMs)
  }

  #advance(wallMs: number, awakeMs: number): void {
    const catchUp = Math.min(catchUpMaxMs, this.#catchUpMs + awakeMs)
    const awake = this.#timeMs + awakeMs
    const due = wallMs > awake + catchUp ? awake + this.#newlyAsleepMs() : awake
    const timeMs = Math.max(this.#timeMs, Math.min(wallMs, due + catchUp))
    this.#catchUpMs = catchUp - Math.max(0, timeMs - due)
    this.#timeMs = timeMs
    this.#reportJump(wallMs - timeMs)
  }

  #newlyAsleepMs(): number {
    const asleepMs = this.#clocks.asleepMs()
    const newly = asleepMs - this.#countedMs
    this.#countedMs = asleepMs
    return newly
  }

  #reportJump(aheadMs: number): void {
    if (aheadMs <= 0) this.#hasJumped = false
    if (aheadMs < jumpMinMs || this.#hasJumped) return
    this.#hasJumped = true
    this.#clocks.onJump(aheadMs)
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
