/**
 * Judges the voters by what they can do for a write: how many more may fail, and which could lead in place of
 * a leader with a bad disk. A reply to a heartbeat is not enough, because it needs no disk.
 *
 * Pure: `../membership/healthMonitor.ts` supplies the input.
 */
import type { IncarnationId } from "@distri/raft/IncarnationId"

/**
 * The states of a node's disk, from best to worst.
 *
 * - `strained`: writes are repeatedly slow, or a snapshot did not fit.
 * - `blocked`: the disk is full, or a write hangs. As the leader, the node commits nothing.
 */
export const diskStates = ["ok", "strained", "blocked"] as const
export type DiskState = (typeof diskStates)[number]

export interface DiskProblem {
  readonly state: Exclude<DiskState, "ok">
  readonly reason: string
}

/** What the leader knows about a voter, which may be the leader itself. */
export interface Voter {
  readonly id: IncarnationId
  /** Whether it is connected, replies, and has stored all but the most recent entries. */
  readonly keepsUp: boolean
  /** Undefined if it has not told this leader. */
  readonly disk: DiskState | undefined
}

/** How many more voters can fail before writes stop. Negative if they have stopped (RL20). */
export const faultTolerance = (voters: ReadonlyArray<Voter>, leaderDisk: DiskState): number => {
  const quorumSize = Math.floor(voters.length / 2) + 1
  const storing = voters.filter(({ keepsUp }) => keepsUp)
  if (storing.length < quorumSize) return storing.length - quorumSize
  if (leaderDisk === "blocked") return -1
  // A follower with a full disk stores entries until its segment is used up, so writes go on for now.
  return Math.max(0, storing.filter(({ disk }) => disk !== "blocked").length - quorumSize)
}

/**
 * The voters that would lead better than a leader whose disk is `leaderDisk`, the best first (RL19). Their
 * disks are strictly better, so leadership never circles among nodes that share a problem. Voters with an
 * unknown disk come last, and only with `triesUnknown`.
 */
export const betterLeaders = (
  voters: ReadonlyArray<Voter>,
  leaderDisk: DiskState,
  triesUnknown: boolean
): ReadonlyArray<IncarnationId> =>
  [...diskStates.slice(0, diskStates.indexOf(leaderDisk)), ...(triesUnknown ? [undefined] : [])]
    .flatMap((state) => voters.filter(({ disk, keepsUp }) => keepsUp && disk === state))
    .map(({ id }) => id)
