/**
 * The timings and limits of a simulated Raft cluster. Each seed draws its own profile, so that runs cover
 * different conditions: one has a fast disk and a slow network, another small windows (limits on a leader's
 * unacknowledged messages) and frequent snapshots.
 */
import { defaults, type RaftConfig } from "@distri/raft/RaftConfig"
import { Random } from "../../src/random/Random.ts"

export type NodeConfig = Omit<RaftConfig, "id">

export interface Profile {
  readonly tickMs: number
  /** Each tick comes up to this much later. */
  readonly tickJitterMs: number
  /** The fixed part of a message's network delay. */
  readonly delayMinMs: number
  /** The maximum of the random part (jitter) that is added to `delayMinMs`, not of the whole delay. */
  readonly delayMaxMs: number
  readonly lossRatio: number
  readonly duplicateRatio: number
  /** The fraction of messages whose jitter is up to `stragglerMs`. They may arrive several terms late. */
  readonly stragglerRatio: number
  readonly stragglerMs: number
  /** The range of the time that a disk sync takes. */
  readonly syncMinMs: number
  readonly syncMaxMs: number
  /** The maximum delay before the state machine applies the next group of committed entries. */
  readonly applyMaxMs: number
  /** The maximum delay between applying entries and reporting `Applied` to Raft. */
  readonly applyReportMaxMs: number
  /** How long events may accumulate before Raft's output is taken. With 0, it is taken after each event. */
  readonly batchWindowMaxMs: number
  /** Reports `Persisted` once per sync instead of once per write (`Batch`) that the sync covers. */
  readonly mergesBatches: boolean
  /** The number of applied entries between two snapshots. */
  readonly snapshotThreshold: number
  /** How many of the entries that a snapshot covers stay in the log. */
  readonly trailingEntries: number
  /** How long storing a snapshot takes. */
  readonly snapshotMs: number
  /** The range of the time that sending a snapshot to another node takes. */
  readonly transferMinMs: number
  readonly transferMaxMs: number
  readonly transferFailRatio: number
  /** The index of the snapshot from which the initial voters start. */
  readonly bootstrapIndex: number
  readonly clients: number
  /** The longest wait of a client between two operations. */
  readonly thinkTimeMaxMs: number
  readonly readRatio: number
  /** Commands are padded by up to this much, to vary the entry size. */
  readonly paddingMaxBytes: number
  readonly clientTimeoutMs: number
  /** Each node's clock is ahead of or behind the simulated time by up to this much. */
  readonly clockSkewMs: number
  readonly config: NodeConfig
}

/** A change to the order of the draws changes the profile of every seed. */
export const drawProfile = (seed: number): Profile => {
  const random = new Random(seed, "profile")
  const isNetworkReliable = random.chance(0.15)
  const delayMaxMs = random.pick([2, 10, 20, 60])
  return {
    tickMs: 100,
    tickJitterMs: random.pick([0, 5, 20]),
    delayMinMs: random.between(0.1, 1),
    delayMaxMs,
    lossRatio: isNetworkReliable ? 0 : random.pick([0, 0.005, 0.05]),
    duplicateRatio: isNetworkReliable ? 0 : random.pick([0, 0.02, 0.1]),
    stragglerRatio: isNetworkReliable ? 0 : random.pick([0, 0.01, 0.05]),
    stragglerMs: random.pick([300, 3_000, 8_000]),
    syncMinMs: random.between(0.1, 1),
    syncMaxMs: random.pick([2, 10, 50]),
    applyMaxMs: random.pick([0, 5, 50]),
    applyReportMaxMs: random.pick([0, 0, 30]),
    batchWindowMaxMs: random.pick([0, 0, 2]),
    mergesBatches: random.chance(0.5),
    snapshotThreshold: random.pick([10, 40, 150, 100_000]),
    trailingEntries: random.pick([0, 5, 50]),
    snapshotMs: random.pick([1, 100]),
    transferMinMs: 5,
    transferMaxMs: random.pick([50, 1_000]),
    transferFailRatio: isNetworkReliable ? 0 : random.pick([0, 0.1, 0.5]),
    bootstrapIndex: random.pick([1, 10]),
    clients: 2 + random.below(4),
    thinkTimeMaxMs: random.pick([200, 800, 2_000]),
    readRatio: random.pick([0.1, 0.3, 0.5]),
    paddingMaxBytes: random.pick([0, 200]),
    clientTimeoutMs: random.pick([500, 2_000]),
    clockSkewMs: random.pick([0, 2_000]),
    config: drawConfig(random)
  }
}

/**
 * Half of the runs get windows small enough to fill. A few disable pre-vote or check-quorum, because Raft
 * must be safe without them.
 */
const drawConfig = (random: Random): NodeConfig => {
  const config = {
    ...defaults,
    preVote: !random.chance(0.06),
    checkQuorum: !random.chance(0.06)
  }
  if (random.chance(0.5)) return config
  const messageMaxBytes = random.pick([64, 256, 1_024])
  return {
    ...config,
    messageMaxBytes,
    inflightMax: random.pick([1, 2, 8]),
    inflightMaxBytes: messageMaxBytes * random.pick([1, 4]),
    uncommittedMaxBytes: random.pick([600, 4_096])
  }
}
