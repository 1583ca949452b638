import type { Message } from "@distri/raft/Message"

/** The log's time may catch up with the clock by this much at once, and after that at double speed. */
const catchUpMaxMs = 5000
/** A clock that is further ahead has leapt, and the operator should know. */
const leapMinMs = 60_000

export interface Clocks {
  /** Of the newest entry that this node had when it started. */
  readonly restoredMs: number
  /** Monotonic. */
  readonly nowMs: () => number
  readonly wallMs: () => number
  /**
   * How long the machine was suspended in all. The monotonic clock of Linux leaves that out. Read only if
   * the wall clock seems to be ahead.
   */
  readonly asleepMs: () => number
  readonly onLeap: (aheadMs: number) => void
}

/**
 * The time that a leader gives its entries: that of its wall clock, unless that has leapt ahead.
 *
 * The log's time never goes back. So a clock that was a day ahead for a second would end for good what
 * expires tomorrow. To prevent that, the time advances between two entries by the time that passed, and a
 * little more. Before the first entry after a start the time that passed is unknown, and the wall clock
 * counts as it is.
 */
export class LogClock {
  readonly #clocks: Clocks
  #timeMs: number
  #atMs: number | undefined = undefined
  #catchUpMs = catchUpMaxMs
  #countedMs: number
  #hasLeapt = false

  constructor(clocks: Clocks) {
    this.#clocks = clocks
    this.#timeMs = clocks.restoredMs
    this.#countedMs = clocks.asleepMs()
  }

  /** A leader has sent entries or a snapshot, which may bring the log to a later time. */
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
    this.#tell(wallMs - timeMs)
  }

  #newlyAsleepMs(): number {
    const asleepMs = this.#clocks.asleepMs()
    const newly = asleepMs - this.#countedMs
    this.#countedMs = asleepMs
    return newly
  }

  #tell(aheadMs: number): void {
    if (aheadMs <= 0) this.#hasLeapt = false
    if (aheadMs < leapMinMs || this.#hasLeapt) return
    this.#hasLeapt = true
    this.#clocks.onLeap(aheadMs)
  }
}

/** A new cloud has no time until its first entry is proposed. */
const timeOf = (message: Message): number | undefined => {
  if (message._tag === "App") return message.entries.at(-1)?.time || undefined
  return message._tag === "Snap" ? message.snapshot.time || undefined : undefined
}
