/** Draws the timings of one simulated node: ticks, disk syncs, applies and clock skew. Faults add delays. */
import { Random } from "../../random/Random.ts"
import type { Profile } from "../Profile.ts"

export class SpeedProfile {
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

  /** The wall clock of the node. */
  clockMs(nowMs: number): number {
    return Math.round(1_700_000_000_000 + nowMs + this.skewMs)
  }

  firstTickMs(): number {
    return this.random.next() * this.profile.tickMs
  }

  tickMs(): number {
    return this.profile.tickMs + this.random.next() * this.profile.tickJitterMs
  }

  /** The length of one turn of the event loop, during which events accumulate. */
  turnMs(): number {
    return this.random.next() * this.profile.turnMaxMs
  }

  syncMs(): number {
    return this.slowSyncMs + this.random.between(this.profile.syncMinMs, this.profile.syncMaxMs)
  }

  applyMs(): number {
    return this.slowApplyMs + this.random.next() * this.profile.applyMaxMs
  }

  /** How many of the queued entries to apply in one batch. */
  applyCount(waiting: number): number {
    return this.random.chance(0.8) ? waiting : 1 + this.random.below(waiting)
  }

  /** The delay before an apply is reported to the Raft core. */
  reportMs(): number {
    return this.random.next() * this.profile.reportMaxMs
  }
}
