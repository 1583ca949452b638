/**
 * The checks of the liveness phase, which begins when all faults have ended (RA18): all members follow one
 * leader, proposals commit, the leader survives short stalls (pauses of a process), and all members reach the
 * same state. Each check returns a description of the violation, or undefined.
 */
import { type Configuration, isVoter, members } from "@distri/raft/membership/Configuration"
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { LogIndex, Term } from "@distri/raft/LogIndex"
import type { Random } from "../../src/random/Random.ts"
import type { Cloud } from "./Cloud.ts"
import type { Process } from "./Process.ts"
import { hasQuorum, latestConfiguration, leaderOf } from "./quorums.ts"

/** The members of the leader's configuration, including the leader. */
const membersOf = (cloud: Cloud, leader: Process): ReadonlyArray<Process> => {
  const memberIds = members(leader.raft!.configuration)
  return cloud.nodes.filter(({ id }) => memberIds.includes(id))
}

/**
 * Whether liveness can be required. False if the voters that still have their disks form no quorum, or if a
 * removed node disrupts the cluster.
 */
export const canRecover = (cloud: Cloud): boolean => {
  const configuration = latestConfiguration(cloud)
  // A node that loses its disk gets a new id, so its old id finds no node.
  const hasDisk = (id: IncarnationId) => cloud.node(id) !== undefined
  return (
    configuration !== undefined &&
    hasQuorum(configuration, hasDisk) &&
    !isDisrupted(cloud, configuration)
  )
}

/**
 * A node that is unaware of its removal keeps raising the term. With pre-vote or check-quorum the other nodes
 * ignore it; with neither, Raft has no defence (Ongaro's Raft thesis, §4.2.3).
 */
const isDisrupted = (cloud: Cloud, configuration: Configuration): boolean => {
  if (cloud.config.preVote || cloud.config.checkQuorum) return false
  const memberIds = members(configuration)
  return cloud.nodes.some(
    ({ id, raft }) =>
      raft !== undefined && isVoter(raft.configuration, id) && !memberIds.includes(id)
  )
}

/** Checks that all members follow one leader, and are in its term. */
export const checkLeader = (cloud: Cloud): string | undefined => {
  const leaders = cloud.nodes.filter(({ raft }) => raft?.role === "leader")
  const [leader] = leaders
  if (leader === undefined) return "there is no leader"
  if (leaders.length > 1) return `${leaders.map(({ id }) => id).join(" and ")} lead`
  for (const { id, raft } of membersOf(cloud, leader)) {
    if (raft?.leader !== leader.id)
      return `${id} follows ${raft?.leader ?? "no leader"}, not ${leader.id}`
    if (raft.term !== leader.raft!.term) return `${id} and its leader are in different terms`
  }
  return undefined
}

/** Checks that a client has received the reply to a write whose index is above `previousIndex`. */
export const checkCommits = (cloud: Cloud, previousIndex: LogIndex): string | undefined =>
  cloud.history.acknowledgedIndex > previousIndex ? undefined : "no proposal commits"

/** Each node gets a time slot of this length. Its stalls begin in the middle of the slot. */
const stallSlotMs = 2_200

/**
 * Schedules three event loop stalls on each node in turn. Each is shorter than an election timeout (ten
 * ticks), but together they are longer. Returns how many milliseconds to wait for all of them.
 */
export const scheduleStalls = (cloud: Cloud): number => {
  const stallMs = 6.5 * cloud.profile.tickMs
  const gapMs = 0.1 * cloud.profile.tickMs
  const runningNodes = cloud.nodes.filter(({ isUp }) => isUp)
  for (const [slot, node] of runningNodes.entries()) {
    for (let stall = 0; stall < 3; stall++) {
      const startMs = cloud.nowMs + stallSlotMs * (slot + 0.5) + stall * (stallMs + gapMs)
      cloud.timers.schedule(startMs, () => node.pause())
      cloud.timers.schedule(startMs + stallMs, () => node.resume())
    }
  }
  return stallSlotMs * (runningNodes.length + 1)
}

/**
 * Sends vote requests for the next term, like a node that timed out and skips pre-vote. With check-quorum,
 * voters that have a live leader must ignore them (Ongaro §4.2.3). Without it, this sends nothing.
 */
export const sendDisruptiveVotes = (cloud: Cloud, random: Random): void => {
  const leader = leaderOf(cloud)
  if (leader === undefined || !cloud.config.checkQuorum) return
  const { voters } = leader.raft!.configuration
  const others = cloud.nodes.filter((node) => node !== leader && voters.includes(node.id))
  if (others.length === 0) return
  const candidate = random.pick(others)
  const { term, log } = candidate.raft!
  for (const { id, nodeIndex } of cloud.nodes) {
    if (id === candidate.id || !voters.includes(id)) continue
    cloud.network.send(cloud.nowMs, candidate.nodeIndex, nodeIndex, {
      _tag: "Vote",
      from: candidate.id,
      to: id,
      term: term + 1,
      lastIndex: log.lastIndex,
      lastTerm: log.lastTerm,
      transfer: false,
      commit: 0,
      commitTerm: 0
    })
  }
}

/**
 * Checks that the leader of `term` still leads, for example after `sendDisruptiveVotes` and `scheduleStalls`.
 */
export const checkLeaderStable = (cloud: Cloud, term: Term): string | undefined => {
  const leader = leaderOf(cloud)
  if (leader === undefined) return "a leader stepped down although all members followed it"
  return leader.raft!.term === term
    ? undefined
    : `term ${term} had a stable leader, but the term is now ${leader.raft!.term}`
}

/** Checks that all members have applied the leader's whole log and have the same state. */
export const checkConverged = (cloud: Cloud): string | undefined => {
  const leader = leaderOf(cloud)
  if (leader === undefined) return "there is no leader at the end"
  const { appliedIndex, digest } = leader.stateMachine
  if (appliedIndex < leader.raft!.log.lastIndex)
    return `${leader.id} leads and has not applied its log`
  for (const { id, stateMachine } of membersOf(cloud, leader)) {
    if (stateMachine.appliedIndex !== appliedIndex) {
      return `${id} has applied ${stateMachine.appliedIndex}, its leader ${appliedIndex}`
    }
    if (stateMachine.digest !== digest) return `${id} differs from its leader at ${appliedIndex}`
  }
  return undefined
}
