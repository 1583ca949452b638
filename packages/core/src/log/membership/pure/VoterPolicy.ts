/**
 * Decides which nodes vote. `next` returns one membership change at a time until none is needed.
 *
 * ```
 *   candidate --> learner --> voter        a joining node, while more voters are needed
 *   voter --> (removed) --> candidate      a node that restarted with empty storage, or left
 * ```
 *
 * A node that restarts with empty storage is a new incarnation. Its old incarnation will never respond
 * again, so it is removed first; the new one then joins like any other node. Load is not considered.
 *
 * Pure: `../autopilot.ts` supplies the input and proposes the result.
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
   * `silentMs`, capped at the time for which this leader has had the member. Silence from before the
   * election, or from before a learner was added, is not held against the member.
   */
  readonly missedMs: number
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
export interface Situation {
  /** The leader. */
  readonly self: IncarnationId
  readonly configuration: Configuration
  readonly lastIndex: number
  readonly members: ReadonlyMap<IncarnationId, Member>
  readonly candidates: ReadonlyArray<Candidate>
  /** The incarnations whose removal was requested. */
  readonly leaving: ReadonlySet<IncarnationId>
  /** The time since this leader was elected. If absent, it is assumed to know all candidates. */
  readonly ledMs?: number
  readonly limits: Limits
}

/**
 * @category configuration
 */
export interface Limits {
  /** The maximum number of voters: 1, 3 or 5. Default 5. More survive more failures, but slow down writes. */
  readonly votersMax: number
  /**
   * A voter that is silent for this long is replaced, if another node is available. Default 10 minutes;
   * `Infinity` disables it. With a shorter time, every slow reboot causes a transfer of the data.
   */
  readonly silentVoterMs: number
  /** A node that is silent for this long is neither added nor promoted. Default 3 s. */
  readonly presentMs: number
  /** A learner can be promoted when it lags by at most this many entries. Default 1,000. */
  readonly promotableEntries: number
}

/** @category configuration */
export const defaultLimits: Limits = {
  votersMax: 5,
  silentVoterMs: 600_000,
  presentMs: 3000,
  promotableEntries: 1000
}

/** A silent learner is removed much sooner than a voter, because the quorum does not depend on it. */
const silentLearnerMs = 30_000

/**
 * A shrinking cloud keeps up to this many voters even if `votersWanted` is lower: two full copies are safer
 * than one.
 */
const votersKeptWhenShrinking = 3

/** Replicas poll only the leader, so a new leader needs this long to learn the size of the cloud. */
const sizeKnownAfterMs = 15_000

/** Extracts the node name from `node/incarnation`. */
export const nodeOf = (id: IncarnationId): string => id.slice(0, id.lastIndexOf("/"))

/** The number of voters for a cloud of `nodes`. Odd, because one more would tolerate no further failure. */
export const votersWanted = (nodes: number, votersMax: number): number => {
  const count = nodes < 3 ? 1 : nodes < 7 ? 3 : 5
  return Math.min(count, votersMax)
}

/** The next change, or undefined if none is needed or possible now. */
export const next = (situation: Situation): ConfChangeStep | undefined => {
  const { votersOutgoing } = situation.configuration
  // A change of several voters (joint consensus) is in progress. Raft completes it automatically.
  if (votersOutgoing.length > 0) return undefined
  return nextRemoval(situation) ?? nextPromotion(situation) ?? nextAddition(situation)
}

/** Whether `id` is a member, or will be asked to become one. */
export const isWanted = (situation: Situation, id: IncarnationId): boolean => {
  const { learners, voters } = situation.configuration
  const all = [...voters, ...learners]
  if (all.includes(id)) return true
  if (situation.leaving.has(id)) return false
  // An older incarnation of the same node is about to be removed, so it does not count.
  const others = all.filter((member) => nodeOf(member) !== nodeOf(id))
  const candidates = [...situation.candidates, { id, silentMs: 0 }]
  return others.length < targetVoterCount({ ...situation, candidates })
}

const nextRemoval = (situation: Situation): ConfChangeStep | undefined => {
  const { configuration, leaving, ledMs = Infinity, limits, members, self } = situation
  const { learners, voters } = configuration
  const present = presentCandidates(situation)
  const isReplaced = (id: IncarnationId) =>
    present.some((candidate) => candidate.id !== id && nodeOf(candidate.id) === nodeOf(id))
  const silentMs = (id: IncarnationId) => members.get(id)?.silentMs ?? Infinity
  const missedMs = (id: IncarnationId) => members.get(id)?.missedMs ?? 0
  const isLost = (id: IncarnationId) =>
    missedMs(id) >= limits.silentVoterMs && present.some(({ id: other }) => !isMember(other))
  const isMember = (id: IncarnationId) => voters.includes(id) || learners.includes(id)

  const votersKept = Math.min(
    ledMs < sizeKnownAfterMs ? Infinity : votersKeptWhenShrinking,
    limits.votersMax
  )
  const hasSurplus = voters.length > Math.max(targetVoterCount(situation), votersKept)
  // Remove the longest-silent voter first. On a tie, remove the last by name.
  const bySilence = voters.toSorted(
    (a, b) => silentMs(b) - silentMs(a) || (a < b ? 1 : a > b ? -1 : 0)
  )
  const learner =
    learners.find((id) => leaving.has(id) || isReplaced(id)) ??
    // Free the slot for a responsive node. The learner can rejoin later.
    learners.find((id) => missedMs(id) >= silentLearnerMs) ??
    // The learner is no longer needed, for example because the voter it was to replace has stayed.
    (stayingVoters(situation).length >= targetVoterCount(situation) ? learners.at(-1) : undefined)
  if (learner !== undefined) return { kind: "Remove", node: learner }
  const isRemovable = (id: IncarnationId) => id !== self && canLose(situation, id)
  const voter =
    bySilence.find((id) => isRemovable(id) && (leaving.has(id) || isReplaced(id))) ??
    bySilence.find((id) => isRemovable(id) && (hasSurplus || isLost(id)))
  return voter === undefined ? undefined : { kind: "Remove", node: voter }
}

/** Whether a majority of the voters is responsive, both with and without `id`. */
const canLose = ({ configuration, limits, members, self }: Situation, id: IncarnationId) => {
  const { voters } = configuration
  const isResponsive = (voter: IncarnationId) =>
    voter === self || (members.get(voter)?.silentMs ?? Infinity) < limits.presentMs
  const remaining = voters.filter((voter) => voter !== id)
  const isMajority = (of: ReadonlyArray<IncarnationId>) =>
    of.filter(isResponsive).length * 2 > of.length
  return remaining.length > 0 && isMajority(remaining) && isMajority(voters)
}

/**
 * Only these voters count towards the target, so a successor can be added while a leaving voter is still
 * there. A sole voter could not leave otherwise.
 */
const stayingVoters = ({ configuration, leaving }: Situation) =>
  configuration.voters.filter((id) => !leaving.has(id))

const nextPromotion = (situation: Situation): ConfChangeStep | undefined => {
  const { configuration, lastIndex, limits, members } = situation
  if (stayingVoters(situation).length >= targetVoterCount(situation)) return undefined
  const node = configuration.learners.find((id) => {
    const member = members.get(id)
    return (
      member !== undefined &&
      // Require an acknowledgement as a learner: the node may have died right after its last poll.
      member.match > 0 &&
      member.silentMs < limits.presentMs &&
      member.match + limits.promotableEntries >= lastIndex
    )
  })
  return node === undefined ? undefined : { kind: "AddVoter", node }
}

/**
 * The steps to propose atomically with `step`. A leaving sole voter is removed in the change that promotes
 * its successor: with two voters in between, the failure of either would stop the log.
 */
export const atomicSteps = (
  { configuration: { voters }, leaving }: Situation,
  step: ConfChangeStep
): ReadonlyArray<ConfChangeStep> =>
  step.kind === "AddVoter" && voters.length === 1 && leaving.has(voters[0]!)
    ? [step, { kind: "Remove", node: voters[0]! }]
    : [step]

const nextAddition = (situation: Situation): ConfChangeStep | undefined => {
  const { learners, voters } = situation.configuration
  if (stayingVoters(situation).length + learners.length >= targetVoterCount(situation))
    return undefined
  const memberNodes = new Set([...voters, ...learners].map(nodeOf))
  const candidate = presentCandidates(situation).find(({ id }) => !memberNodes.has(nodeOf(id)))
  return candidate === undefined ? undefined : { kind: "AddLearner", node: candidate.id }
}

/** Sorted, so that every leader would choose the same candidate. */
const presentCandidates = ({ candidates, leaving, limits }: Situation) =>
  candidates
    .filter(({ id, silentMs }) => silentMs < limits.presentMs && !leaving.has(id))
    .toSorted((a, b) => (a.id < b.id ? -1 : a.id > b.id ? 1 : 0))

/**
 * The target number of voters. Nodes that left recently still count: most return, and counting them avoids
 * needless changes.
 */
const targetVoterCount = ({ candidates, configuration, leaving, limits }: Situation): number => {
  const { learners, voters } = configuration
  const ids = [...voters, ...learners, ...leaving, ...candidates.map(({ id }) => id)]
  return votersWanted(new Set(ids.map(nodeOf)).size, limits.votersMax)
}
