/**
 * Decides which nodes vote. `nextChange` returns one membership change at a time until none is needed.
 *
 * ```
 *   candidate --> learner --> voter        a joining node, while more voters are needed
 *   voter --> (removed) --> candidate      a node that restarted with empty storage, or left
 * ```
 *
 * A node that restarts with empty storage is a new incarnation. Its old incarnation will never respond
 * again, so it is removed first; the new one then joins like any other node. Load is not considered.
 *
 * Pure: `../membership/autopilot.ts` supplies the input and proposes the result.
 */
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { ConfChangeStep } from "@distri/raft/membership/ConfChange"
import type { Configuration } from "@distri/raft/membership/Configuration"

/** What the leader knows about one of its members. */
export interface Member {
  /** The highest index known to be replicated on the member. */
  readonly match: number
  /** The time since the member's last message. */
  readonly silentMs: number
  /**
   * The part of `silentMs` that this leader has observed: since its election, or since the member was added.
   */
  readonly observedSilentMs: number
}

/**
 * A node that polls the leader (with `JoinLog` requests) and could become a member. Not a candidate in a
 * Raft election.
 */
export interface Candidate {
  readonly id: IncarnationId
  readonly silentMs: number
}

/** The input of the policy. */
export interface ClusterState {
  /** The leader. */
  readonly self: IncarnationId
  readonly configuration: Configuration
  readonly lastIndex: number
  readonly members: ReadonlyMap<IncarnationId, Member>
  readonly candidates: ReadonlyArray<Candidate>
  /** The incarnations whose removal was requested recently, including those that are already removed. */
  readonly leaving: ReadonlySet<IncarnationId>
  /** The time since this leader was elected. If absent, `candidates` is assumed to be complete. */
  readonly sinceElectionMs?: number
  readonly limits: Limits
}

export interface Limits {
  /** The maximum number of voters: 1, 3 or 5. Default 5. More survive more failures, but slow down writes. */
  readonly votersMax: number
  /**
   * A voter that is silent for this long is replaced, if another node is available. Default 10 minutes;
   * `Infinity` disables it. With a shorter time, every slow reboot causes a transfer of the data.
   */
  readonly silentVoterMs: number
  /**
   * The liveness timeout. A node that is silent for this long is neither added nor promoted, and does not
   * count towards the quorum that the removal of a voter requires. Default 3 s.
   */
  readonly presentMs: number
  /** A learner can be promoted when it lags by at most this many entries. Default 1,000. */
  readonly promotableEntries: number
}

export const defaultLimits: Limits = {
  votersMax: 5,
  silentVoterMs: 600_000,
  presentMs: 3000,
  promotableEntries: 1000
}

/** A silent learner is removed much sooner than a voter, because the quorum does not depend on it. */
const silentLearnerMs = 30_000

/**
 * A shrinking cloud keeps up to this many voters even if `voterCountFor` is lower. With two nodes left, both
 * stay voters: two full copies are safer than one.
 */
const votersMinWhenShrinking = 3

/** A new leader learns of the replicas only when they poll it, so it needs this long to count the nodes. */
const sizeKnownAfterMs = 15_000

/** Extracts the node name from `node/incarnation`. */
export const nodeOf = (id: IncarnationId): string => id.slice(0, id.lastIndexOf("/"))

/** The number of voters for a cloud of `nodes`. Odd, because an even count adds no fault tolerance. */
export const voterCountFor = (nodes: number, votersMax: number): number => {
  const count = nodes < 3 ? 1 : nodes < 7 ? 3 : 5
  return Math.min(count, votersMax)
}

/** The next change, or undefined if none is needed or possible now. */
export const nextChange = (cluster: ClusterState): ConfChangeStep | undefined => {
  const { votersOutgoing } = cluster.configuration
  // A change of several voters (joint consensus) is in progress. Raft completes it automatically.
  if (votersOutgoing.length > 0) return undefined
  return nextRemoval(cluster) ?? nextPromotion(cluster) ?? nextAddition(cluster)
}

/** Whether `id` is a member, or will be asked to become one. */
export const needsMember = (cluster: ClusterState, id: IncarnationId): boolean => {
  const { learners, voters } = cluster.configuration
  const memberIds = [...voters, ...learners]
  if (memberIds.includes(id)) return true
  if (cluster.leaving.has(id)) return false
  // An older incarnation of the same node is about to be removed, so it does not count.
  const others = memberIds.filter((member) => nodeOf(member) !== nodeOf(id))
  const candidates = [...cluster.candidates, { id, silentMs: 0 }]
  return others.length < targetVoterCount({ ...cluster, candidates })
}

const nextRemoval = (cluster: ClusterState): ConfChangeStep | undefined => {
  const { configuration, leaving, sinceElectionMs = Infinity, limits, members, self } = cluster
  const { learners, voters } = configuration
  const responsive = responsiveCandidates(cluster)
  const hasNewIncarnation = (id: IncarnationId) =>
    responsive.some((candidate) => candidate.id !== id && nodeOf(candidate.id) === nodeOf(id))
  const silentMs = (id: IncarnationId) => members.get(id)?.silentMs ?? Infinity
  const observedSilentMs = (id: IncarnationId) => members.get(id)?.observedSilentMs ?? 0
  const isMember = (id: IncarnationId) => voters.includes(id) || learners.includes(id)
  const isSilentAndReplaceable = (id: IncarnationId) =>
    observedSilentMs(id) >= limits.silentVoterMs &&
    responsive.some(({ id: other }) => !isMember(other))

  const learnerToRemove =
    learners.find((id) => leaving.has(id) || hasNewIncarnation(id)) ??
    // A silent learner could keep another node from being added. It can rejoin later.
    learners.find((id) => observedSilentMs(id) >= silentLearnerMs) ??
    // The learner is no longer needed, for example because the voter it was to replace has stayed.
    (stayingVoters(cluster).length >= targetVoterCount(cluster) ? learners.at(-1) : undefined)
  if (learnerToRemove !== undefined) return { kind: "Remove", node: learnerToRemove }

  // A new leader may underestimate the size of the cloud, so at first it shrinks only to `votersMax`.
  const votersMin =
    sinceElectionMs < sizeKnownAfterMs
      ? limits.votersMax
      : Math.min(votersMinWhenShrinking, limits.votersMax)
  const hasSurplus = voters.length > Math.max(targetVoterCount(cluster), votersMin)
  // Remove the longest-silent voter first. On a tie, remove the last by name.
  const bySilence = voters.toSorted(
    (a, b) => silentMs(b) - silentMs(a) || (a < b ? 1 : a > b ? -1 : 0)
  )
  const isRemovable = (id: IncarnationId) => id !== self && keepsQuorumWithout(cluster, id)
  const voterToRemove =
    bySilence.find((id) => isRemovable(id) && (leaving.has(id) || hasNewIncarnation(id))) ??
    bySilence.find((id) => isRemovable(id) && (hasSurplus || isSilentAndReplaceable(id)))
  return voterToRemove === undefined ? undefined : { kind: "Remove", node: voterToRemove }
}

/** Whether a majority of the voters is responsive, both with and without `id`. */
const keepsQuorumWithout = (
  { configuration, limits, members, self }: ClusterState,
  id: IncarnationId
) => {
  const { voters } = configuration
  const isResponsive = (voter: IncarnationId) =>
    voter === self || (members.get(voter)?.silentMs ?? Infinity) < limits.presentMs
  const remaining = voters.filter((voter) => voter !== id)
  const hasQuorum = (ids: ReadonlyArray<IncarnationId>) =>
    ids.filter(isResponsive).length * 2 > ids.length
  return remaining.length > 0 && hasQuorum(remaining) && hasQuorum(voters)
}

/**
 * Only these voters count towards the target, so a successor can be added while a leaving voter is still
 * there. A sole voter could not leave otherwise.
 */
const stayingVoters = ({ configuration, leaving }: ClusterState) =>
  configuration.voters.filter((id) => !leaving.has(id))

const nextPromotion = (cluster: ClusterState): ConfChangeStep | undefined => {
  const { configuration, lastIndex, limits, members } = cluster
  if (stayingVoters(cluster).length >= targetVoterCount(cluster)) return undefined
  const learner = configuration.learners.find((id) => {
    const member = members.get(id)
    return (
      member !== undefined &&
      // The learner must have acknowledged an entry: it may have died right after its last poll.
      member.match > 0 &&
      member.silentMs < limits.presentMs &&
      member.match + limits.promotableEntries >= lastIndex
    )
  })
  return learner === undefined ? undefined : { kind: "AddVoter", node: learner }
}

/**
 * The steps to propose atomically with `step`. A leaving sole voter is removed in the change that promotes
 * its successor: with two voters in between, the failure of either would stop the log.
 */
export const atomicSteps = (
  { configuration: { voters }, leaving }: ClusterState,
  step: ConfChangeStep
): ReadonlyArray<ConfChangeStep> =>
  step.kind === "AddVoter" && voters.length === 1 && leaving.has(voters[0]!)
    ? [step, { kind: "Remove", node: voters[0]! }]
    : [step]

const nextAddition = (cluster: ClusterState): ConfChangeStep | undefined => {
  const { learners, voters } = cluster.configuration
  if (stayingVoters(cluster).length + learners.length >= targetVoterCount(cluster)) return undefined
  const memberNodes = new Set([...voters, ...learners].map(nodeOf))
  const candidate = responsiveCandidates(cluster).find(({ id }) => !memberNodes.has(nodeOf(id)))
  return candidate === undefined ? undefined : { kind: "AddLearner", node: candidate.id }
}

/** Sorted, so that every leader would choose the same candidate. */
const responsiveCandidates = ({ candidates, leaving, limits }: ClusterState) =>
  candidates
    .filter(({ id, silentMs }) => silentMs < limits.presentMs && !leaving.has(id))
    .toSorted((a, b) => (a.id < b.id ? -1 : a.id > b.id ? 1 : 0))

/**
 * The target number of voters. Nodes that left recently still count: most return, and counting them avoids
 * needless changes.
 */
const targetVoterCount = ({ candidates, configuration, leaving, limits }: ClusterState): number => {
  const { learners, voters } = configuration
  const ids = [...voters, ...learners, ...leaving, ...candidates.map(({ id }) => id)]
  return voterCountFor(new Set(ids.map(nodeOf)).size, limits.votersMax)
}
