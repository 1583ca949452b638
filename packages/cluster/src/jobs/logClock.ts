/**
 * Tells the log's time between entries, and the age of an entry.
 *
 * Log time can leap ahead after a change of leader (RL18), so the difference of two log times can exceed the time that
 * has really passed. A limit must not end early by that. So an age is measured on this node's monotonic clock, from
 * when it saw the entry. Log time decides only with a margin, as for the entries from before this node's start, and
 * without what it has gained by running at double speed.
 */
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import type * as Clock from "effect/Clock"

/** The largest single leap of RL18. */
const leapMaxMs = 5000
/** A smaller difference from the estimate is the delay of replication. */
const leapMinMs = 100
const seenMax = 4096

export class LogClock {
  private readonly clock: Clock.Clock
  private last: { readonly time: number; readonly seenMs: number }
  /** When this node saw the latest claims, by their log time. It saw all others before `forgottenMs`. */
  private readonly seen = new Map<number, number>()
  private forgottenMs: number
  /** What log time has gained on the monotonic clock while it was catching up with the wall clock. */
  private gainedMs = 0
  private isCatchingUp = false

  constructor(host: FunctionHost, clock: Clock.Clock, onLeap: () => void) {
    this.clock = clock
    this.forgottenMs = this.monotonicMs()
    this.last = { time: host.current().time, seenMs: this.forgottenMs }
    host.onState(({ time }) => {
      if (time === this.last.time) return
      const before = this.last
      this.last = { time, seenMs: this.monotonicMs() }
      const elapsedMs = this.last.seenMs - before.seenMs
      const gainMs = time - before.time - elapsedMs
      // A larger gain is a leap, a suspend of the machine, or a replay of older entries.
      if (this.isCatchingUp)
        this.gainedMs = Math.max(0, this.gainedMs + Math.min(gainMs, elapsedMs))
      this.isCatchingUp = clock.currentTimeMillisUnsafe() - time > leapMaxMs
      if (gainMs > leapMinMs) onLeap()
    })
  }

  monotonicMs(): number {
    return Number(this.clock.monotonicTimeNanosUnsafe() / 1_000_000n)
  }

  /** At most the time that the next entry gets. */
  now(): number {
    return this.last.time + this.monotonicMs() - this.last.seenMs
  }

  /** The least time that has passed since the log time `at`, which this node saw at `seenMs` or earlier. */
  ageOf(at: number, seenMs = this.seen.get(at) ?? this.forgottenMs): number {
    const elapsedMs = this.monotonicMs() - seenMs
    return Math.max(elapsedMs, this.now() - at - leapMaxMs - Math.min(this.gainedMs, elapsedMs))
  }

  noteSeen(at: number): void {
    this.seen.set(at, this.monotonicMs())
    if (this.seen.size <= seenMax) return
    const [oldest, seenMs] = this.seen.entries().next().value!
    this.seen.delete(oldest)
    this.forgottenMs = Math.max(this.forgottenMs, seenMs)
  }

  /** Entries may have been applied without `noteSeen`. */
  noteMissed(): void {
    this.seen.clear()
    this.forgottenMs = this.monotonicMs()
  }
}
