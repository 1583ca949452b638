/**
 * One direction of the network path between two machines: its latency, its bandwidth, and whether a partition
 * cuts it. Each link has its own random stream, so traffic on one link does not affect another (SIM6).
 */
import { Random } from "../random/Random.ts"
import type { NetProfile } from "./NetProfile.ts"

/** A sender that retransmits when a cut link is restored, as TCP does. */
export interface Retransmitter {
  readonly resend: () => void
}

/** The maximum retransmission backoff: a sender may take this long to notice that a link is restored. */
const backoffMaxMs = 3_000

export class Link {
  readonly name: string
  /** Identifies the link in the hash of a run. */
  readonly id: number
  /** Active faults delay each packet by up to this much. */
  extraMs = 0
  readonly random: Random
  readonly profile: NetProfile
  private readonly blockedSenders = new Set<Retransmitter>()
  private bytesPerMs = Infinity
  /** When the link will have transmitted all earlier packets, given its bandwidth. */
  private busyUntilMs = 0
  /** The number of active partitions that cut this link. */
  private partitionCount = 0
  private cutSinceMs = 0

  constructor(seed: number, name: string, id: number, profile: NetProfile) {
    this.name = name
    this.id = id
    this.profile = profile
    this.random = new Random(seed, `network/${name}`)
  }

  get isCut(): boolean {
    return this.partitionCount > 0
  }

  cut(nowMs: number): void {
    if (this.partitionCount++ === 0) this.cutSinceMs = nowMs
  }

  /** Ends one cut. If no other cut remains, the blocked senders retransmit. */
  restore(nowMs: number): void {
    if (--this.partitionCount > 0) return
    const senders = [...this.blockedSenders]
    this.blockedSenders.clear()
    const backoffMs = Math.min(nowMs - this.cutSinceMs, backoffMaxMs)
    // The senders retransmit at once. To model their backoff, only those packets get it as extra delay.
    this.extraMs += backoffMs
    for (const { resend } of senders) resend()
    this.extraMs -= backoffMs
  }

  resendWhenRestored(sender: Retransmitter): void {
    this.blockedSenders.add(sender)
  }

  /** After a change of the bandwidth, new packets do not queue behind earlier ones. */
  limitBandwidth(bytesPerMs: number, nowMs: number): void {
    if (bytesPerMs === this.bytesPerMs) return
    this.bytesPerMs = bytesPerMs
    this.busyUntilMs = nowMs
  }

  /**
   * The delay of a packet sent now. A lost packet is not dropped: it arrives up to `resendMs` later, as if
   * retransmitted. Always draws two random numbers, so a lost packet does not shift later draws.
   */
  drawDelayMs(nowMs: number, bytes: number): number {
    const { delayMinMs, delayMaxMs, lossRatio, resendMs } = this.profile
    const isLost = this.random.chance(lossRatio)
    const fraction = this.random.next()
    const jitterMaxMs = delayMaxMs - delayMinMs + this.extraMs + (isLost ? resendMs : 0)
    this.busyUntilMs = Math.max(this.busyUntilMs, nowMs) + bytes / this.bytesPerMs
    return this.busyUntilMs - nowMs + delayMinMs + fraction * jitterMaxMs
  }
}
