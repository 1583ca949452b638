/**
 * Decides how long an audit rests after each step (DB50). Bugs damage a replica while it is used, so the audit keeps
 * pace with the log: it takes 2 % of a core under 80 entries a second or more, 0.5 % under 20 or fewer, and 0.1 % in
 * an idle cloud.
 */

const shareIdle = 0.001
/** An idle cloud still renews its leases. */
const idleEntriesPerSecond = 2
const shareMin = 0.005
const shareMax = 0.02
const fullPaceEntriesPerSecond = 80
/** Over less time, the rate of entries is mostly chance. */
const windowMs = 2000

export class AuditPace {
  #since: { readonly atMs: number; readonly index: number }
  #share = shareMin

  constructor(nowMs: number, index: number) {
    this.#since = { atMs: nowMs, index }
  }

  /** `index` is that of the last applied entry. */
  restMs(stepMs: number, nowMs: number, index: number): number {
    const elapsedMs = nowMs - this.#since.atMs
    if (elapsedMs >= windowMs) {
      const entriesPerSecond = (1000 * (index - this.#since.index)) / elapsedMs
      const share = (shareMax * entriesPerSecond) / fullPaceEntriesPerSecond
      this.#share =
        entriesPerSecond <= idleEntriesPerSecond
          ? shareIdle
          : Math.min(shareMax, Math.max(shareMin, share))
      this.#since = { atMs: nowMs, index }
    }
    return stepMs / this.#share - stepMs
  }
}
