/** Defines the membership of a cloud, which Raft calls its configuration. */
import { compareIds, type IncarnationId } from "../IncarnationId.ts"

/**
 * The voters and the learners. Each list is sorted by UTF-16 code unit and has no duplicates.
 *
 * While `votersOutgoing` (the voters before a change) is not empty the configuration is joint (Raft §6):
 * decisions need a majority of both lists of voters. `learnersNext` are outgoing voters that become learners
 * when the joint configuration ends. If `autoLeave` is set, the leader ends it automatically.
 *
 * `learners` is disjoint from `voters` and `votersOutgoing`. `learnersNext` is disjoint from `voters`.
 *
 * @category models
 */
export interface Configuration {
  readonly voters: ReadonlyArray<IncarnationId>
  readonly votersOutgoing: ReadonlyArray<IncarnationId>
  readonly learners: ReadonlyArray<IncarnationId>
  readonly learnersNext: ReadonlyArray<IncarnationId>
  readonly autoLeave: boolean
}

/**
 * The configuration of a node before its first snapshot: no members.
 *
 * @category constructors
 */
export const emptyConfiguration: Configuration = {
  voters: [],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false
}

/**
 * The first configuration of a new cloud: only voters. `ids` need not be sorted.
 *
 * @category constructors
 */
export const withVoters = (ids: Iterable<IncarnationId>): Configuration => ({
  ...emptyConfiguration,
  voters: sortedIds(ids)
})

/** Sorts ids and removes duplicates, as the lists of a configuration require. */
export const sortedIds = (ids: Iterable<IncarnationId>): ReadonlyArray<IncarnationId> =>
  [...new Set(ids)].toSorted(compareIds)

/** All voters and learners, sorted. `learnersNext` is included as a part of `votersOutgoing`. */
export const members = (configuration: Configuration): ReadonlyArray<IncarnationId> =>
  sortedIds([...configuration.voters, ...configuration.votersOutgoing, ...configuration.learners])

/** Whether decisions need two majorities. */
export const isJoint = (configuration: Configuration): boolean =>
  configuration.votersOutgoing.length > 0

/** Whether the vote of `id` counts, as one of `voters` or of `votersOutgoing`. */
export const isVoter = (configuration: Configuration, id: IncarnationId): boolean =>
  configuration.voters.includes(id) || configuration.votersOutgoing.includes(id)

/** Whether `id` is the only voter and the configuration is not joint, so that `id` alone is a quorum. */
export const isOnlyVoter = (
  { voters, votersOutgoing }: Configuration,
  id: IncarnationId
): boolean => votersOutgoing.length === 0 && voters.length === 1 && voters[0] === id

/** False for a member of `learnersNext`, which still votes. */
export const isLearner = (configuration: Configuration, id: IncarnationId): boolean =>
  configuration.learners.includes(id)

export const sameConfiguration = (left: Configuration, right: Configuration): boolean =>
  sameIds(left.voters, right.voters) &&
  sameIds(left.votersOutgoing, right.votersOutgoing) &&
  sameIds(left.learners, right.learners) &&
  sameIds(left.learnersNext, right.learnersNext) &&
  left.autoLeave === right.autoLeave

const sameIds = (left: ReadonlyArray<IncarnationId>, right: ReadonlyArray<IncarnationId>) =>
  left.length === right.length && left.every((id, position) => id === right[position])
