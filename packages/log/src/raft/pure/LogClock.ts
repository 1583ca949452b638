/**
 * Chooses the timestamp that a leader gives its entries: the wall clock, protected against forward jumps.
 *
 * These timestamps, called log time, decide when documents expire. Log time never goes back, so a clock that
 * was a day ahead for one second would permanently expire everything that is due by tomorrow. To prevent
 * that, log time advances by at most the elapsed time plus a small allowance.
 *
 * After a start, the elapsed time is unknown: the cloud may have been down for a month. So log time leaps, but only to
 * the time of a majority of the voters (`majorityTime.ts`). A sole voter is that majority.
 */
import type { Message } from "@distri/raft/Message"
import { agree, majorityTime, toleranceMs } from "./majorityTime.ts"

/** The capacity of the allowance: a token bucket for catching up, which refills by 1 ms per ms. */
const allowanceMaxMs = 5000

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
  /** For each other voter, a time that its clock has reached, if it has reported one. Default: no other voters. */
  readonly otherClocksMs?: () => ReadonlyArray<number | undefined>
  /** The wall clock is far ahead of log time, which catches up slowly. */
  readonly onJump: (aheadMs: number) => void
  /** The wall clock is far behind log time, which stands still. */
  readonly onBehind?: (behindMs: number) => void
  /** No majority confirms the wall clock. `aheadMs` compares it to the voter that differs most. */
  readonly onDispute?: (aheadMs: number) => void
}

type Warning = "onJump" | "onBehind" | "onDispute"

export class LogClock {
  readonly #options: Clocks
  #logTimeMs: number
  /** The monotonic time at which `#logTimeMs` was last set. Undefined until `observe` or `next` sets it. */
  #updatedAtMs: number | undefined = undefined
  /** The unused part of the allowance, at most `allowanceMaxMs`. */
  #allowanceMs = allowanceMaxMs
  /** The last value read from `suspendedMs`. */
  #lastSuspendedMs: number
  /** Whether log time has agreed with this node's clock since its start. From then on, it does not leap. */
  #isSettled = false
  /** What was reported since log time last equalled the wall clock. */
  readonly #reported = new Set<Warning>()

  constructor(options: Clocks) {
    this.#options = options
    this.#logTimeMs = options.restoredMs
    this.#lastSuspendedMs = options.suspendedMs()
  }

  /** Advances log time to the timestamp of the entries or the snapshot that a leader has sent. */
  observe(message: Message): void {
    const timeMs = timeOf(message)
    // A new leader's first entry repeats the last timestamp, however old that is.
    if (timeMs === undefined || timeMs <= this.#logTimeMs) return
    this.#isSettled ||= agree(timeMs, this.#options.wallMs())
    this.#logTimeMs = timeMs
    this.#updatedAtMs = this.#options.nowMs()
  }

  /** Advances log time, and returns the timestamp for an entry that is proposed now. */
  next(): number {
    const nowMs = this.#options.nowMs()
    const wallMs = this.#options.wallMs()
    const awakeMs = nowMs - (this.#updatedAtMs ?? nowMs)
    this.#allowanceMs = Math.min(allowanceMaxMs, this.#allowanceMs + awakeMs)
    const expectedIfAwakeMs = this.#logTimeMs + awakeMs
    const mayHaveSlept =
      this.#updatedAtMs !== undefined && wallMs > expectedIfAwakeMs + this.#allowanceMs
    const expectedMs = expectedIfAwakeMs + (mayHaveSlept ? this.#newlySuspendedMs() : 0)
    if (this.#isSettled && agree(wallMs, expectedMs)) this.#approach(wallMs, expectedMs)
    else this.#followMajority(wallMs, expectedMs)
    if (this.#isSettled && this.#reported.size > 0 && this.#logTimeMs === wallMs)
      this.#reported.clear()
    this.#updatedAtMs = nowMs
    return Math.floor(this.#logTimeMs)
  }

  #followMajority(wallMs: number, expectedMs: number): void {
    const others = this.#options.otherClocksMs?.() ?? []
    const { timeMs, verdict } = majorityTime(wallMs, others, expectedMs)
    // Nobody checks a sole voter, so it leaps only if it has nothing else to go by.
    const mayLeap = others.length === 0 ? this.#updatedAtMs === undefined : !this.#isSettled
    if (mayLeap) this.#logTimeMs = Math.max(this.#logTimeMs, timeMs)
    else this.#approach(timeMs, expectedMs)
    if (verdict === "disputed") {
      const leads = others.map((otherMs) => wallMs - (otherMs ?? wallMs))
      this.#report("onDispute", leads.toSorted((a, b) => Math.abs(b) - Math.abs(a))[0]!)
    }
    if (verdict !== "confirmed") return
    this.#isSettled = true
    const aheadMs = wallMs - this.#logTimeMs
    if (Math.abs(aheadMs) >= toleranceMs)
      this.#report(aheadMs > 0 ? "onJump" : "onBehind", Math.abs(aheadMs))
  }

  #approach(targetMs: number, expectedMs: number): void {
    this.#logTimeMs = Math.max(this.#logTimeMs, Math.min(targetMs, expectedMs + this.#allowanceMs))
    this.#allowanceMs -= Math.max(0, this.#logTimeMs - expectedMs)
  }

  #newlySuspendedMs(): number {
    const suspendedMs = this.#options.suspendedMs()
    const sinceLastReadMs = suspendedMs - this.#lastSuspendedMs
    this.#lastSuspendedMs = suspendedMs
    return sinceLastReadMs
  }

  #report(warning: Warning, differenceMs: number): void {
    if (this.#reported.has(warning)) return
    this.#reported.add(warning)
    this.#options[warning]?.(differenceMs)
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
