/** Draws the timings of one simulated node: ticks, disk syncs, applies and clock skew. Faults add delays. */
import { Random } from "../../../src/random/Random.ts"
import type { Profile } from "../Profile.ts"

export class NodeTiming {
  /** The extra delay per sync and per apply, set by faults. */
  slowSyncMs = 0
  slowApplyMs = 0
  private readonly random: Random
  private readonly profile: Profile
  private readonly skewMs: number

  constructor(seed: number, name: string, profile: Profile) {
    this.random = new Random(seed, `${name}/delays`)
    this.profile = profile
    this.skewMs = this.random.between(-1, 1) * profile.clockSkewMs
  }

  /** The node's wall clock at the simulated time `nowMs`, in ms since 1970. The start date is arbitrary. */
  clockMs(nowMs: number): number {
    return Math.round(1_700_000_000_000 + nowMs + this.skewMs)
  }

  firstTickMs(): number {
    return this.random.next() * this.profile.tickMs
  }

  /** Draws the delay until the next Raft tick: the profile's period, plus jitter. */
  tickMs(): number {
    return this.profile.tickMs + this.random.next() * this.profile.tickJitterMs
  }

  /** How long events accumulate before the node processes them together. */
  batchWindowMs(): number {
    return this.random.next() * this.profile.batchWindowMaxMs
  }

  syncMs(): number {
    return this.slowSyncMs + this.random.between(this.profile.syncMinMs, this.profile.syncMaxMs)
  }

  applyMs(): number {
    return this.slowApplyMs + this.random.next() * this.profile.applyMaxMs
  }

  /** How many of the queued entries to apply in one batch. */
  applyCount(queuedCount: number): number {
    return this.random.chance(0.8) ? queuedCount : 1 + this.random.below(queuedCount)
  }

  /** The delay before an apply is reported to the Raft core. */
  applyReportMs(): number {
    return this.random.next() * this.profile.applyReportMaxMs
  }
}
