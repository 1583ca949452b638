/**
 * The quality of a run's network when no fault is active. Each seed draws its own profile, so that runs cover
 * different conditions.
 */
import type { Random } from "../random/Random.ts"

export interface NetProfile {
  /** Packet latency is uniform between `delayMinMs` and `delayMaxMs`. */
  readonly delayMinMs: number
  readonly delayMaxMs: number
  /**
   * The fraction of packets that are lost and retransmitted. Such a packet, and those behind it, are up to
   * `resendMs` late.
   */
  readonly lossRatio: number
  readonly resendMs: number
  /** The fraction of writes that arrive in two pieces, split at a random byte. */
  readonly splitRatio: number
  /**
   * Each connection draws its TCP user timeout from this range. If data stays unacknowledged for that time,
   * the sender drops the connection.
   */
  readonly giveUpMinMs: number
  readonly giveUpMaxMs: number
}

export const drawNetProfile = (random: Random): NetProfile => ({
  delayMinMs: random.between(0.05, 1),
  delayMaxMs: random.pick([2, 5, 20, 80]),
  lossRatio: random.pick([0, 0.001, 0.01]),
  resendMs: random.pick([200, 1_000]),
  splitRatio: random.pick([0, 0.05, 0.3]),
  giveUpMinMs: 2_000,
  giveUpMaxMs: random.pick([5_000, 60_000])
})
