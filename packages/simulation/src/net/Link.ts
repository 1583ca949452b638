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
const backOffMaxMs = 3_000

export class Link {
  readonly name: string
  /** Identifies the link in the hash of a run. */
  readonly number: number
  /** The maximum extra delay per packet, which faults add. */
  extraMs = 0
  readonly random: Random
  readonly profile: NetProfile
  private readonly waiting = new Set<Retransmitter>()
  private bytesPerMs = Infinity
  /** When the link will have transmitted all earlier packets, given its bandwidth. */
  private freeAtMs = 0
  /** The number of active partitions that cut this link. */
  private cuts = 0
  private cutSinceMs = 0

  constructor(seed: number, name: string, number: number, profile: NetProfile) {
    this.name = name
    this.number = number
    this.profile = profile
    this.random = new Random(seed, `network/${name}`)
  }

  get isCut(): boolean {
    return this.cuts > 0
  }

  cut(nowMs: number): void {
    if (this.cuts++ === 0) this.cutSinceMs = nowMs
  }

  /** Ends one cut. If no other cut remains, waiting senders retransmit after a backoff. */
  restore(nowMs: number): void {
    if (--this.cuts > 0) return
    const waiting = [...this.waiting]
    this.waiting.clear()
    const backOffMs = Math.min(nowMs - this.cutSinceMs, backOffMaxMs)
    this.extraMs += backOffMs
    for (const { resend } of waiting) resend()
    this.extraMs -= backOffMs
  }

  resendWhenRestored(sender: Retransmitter): void {
    this.waiting.add(sender)
  }

  limitBandwidth(bytesPerMs: number, nowMs: number): void {
    this.bytesPerMs = bytesPerMs
    this.freeAtMs = nowMs
  }

  /**
   * The delay of a packet sent now. Always draws two random numbers, so a lost packet does not shift later
   * draws.
   */
  delayMs(nowMs: number, bytes: number): number {
    const { delayMinMs, delayMaxMs, lossRatio, resendMs } = this.profile
    const isLost = this.random.chance(lossRatio)
    const fraction = this.random.next()
    const maxMs = delayMaxMs - delayMinMs + this.extraMs + (isLost ? resendMs : 0)
    this.freeAtMs = Math.max(this.freeAtMs, nowMs) + bytes / this.bytesPerMs
    return this.freeAtMs - nowMs + delayMinMs + fraction * maxMs
  }
}
