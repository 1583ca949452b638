/**
 * Draws a partition that cuts off a minority of the voters, in one or both directions, after all other faults
 * have ended. RA18 requires the majority to keep working (Ongaro's Raft thesis, §4.2.3, §6.2, §9.6).
 */
import type { Random } from "../../src/random/Random.ts"
import type { Cloud } from "./Cloud.ts"
import type { Partition } from "./Fault.ts"
import type { Process } from "./Process.ts"
import { hasQuorum, hasAppliedChanges, latestConfiguration, leaderOf } from "./quorums.ts"

export interface Minority {
  readonly nodes: ReadonlyArray<Process>
  readonly partition: Partition
}

/**
 * Picks the minority, which includes the leader half of the time. Returns undefined if no voter can be cut
 * off without the risk of losing the quorum.
 */
export const drawMinority = (cloud: Cloud, random: Random): Minority | undefined => {
  const configuration = latestConfiguration(cloud)
  // A node with an unapplied membership change may still need the minority for its quorum.
  if (configuration === undefined || !cloud.nodes.every(hasAppliedChanges)) return undefined
  const leader = leaderOf(cloud)
  const includesLeader = random.chance(0.5)
  const sizeMax = 1 + random.below(3)
  // The voters in random order. If the leader is included, it comes first.
  const candidates = cloud.nodes
    .filter((node) => configuration.voters.includes(node.id) && (includesLeader || node !== leader))
    .map((node) => ({ node, rank: includesLeader && node === leader ? -1 : random.next() }))
    .toSorted((left, right) => left.rank - right.rank)
  const nodes: Array<Process> = []
  for (const { node } of candidates) {
    const staysConnected = (id: string) => {
      const voter = cloud.node(id)
      return voter !== undefined && voter !== node && !nodes.includes(voter)
    }
    if (nodes.length < sizeMax && hasQuorum(configuration, staysConnected)) nodes.push(node)
  }
  if (nodes.length === 0) return undefined
  return { nodes, partition: drawPartition(cloud, random, nodes) }
}

/**
 * Draws a one-way partition only if check-quorum and pre-vote are both on. Without check-quorum, a leader
 * that receives nothing stays leader, and nothing commits. Without pre-vote, a candidate that receives
 * nothing keeps raising the term and disrupts every election.
 */
const drawPartition = (
  cloud: Cloud,
  random: Random,
  minority: ReadonlyArray<Process>
): Partition => {
  const cut = random.pick(["split", "dropOutgoing", "dropIncoming"] as const)
  const isOneWay = cut !== "split" && cloud.config.checkQuorum && cloud.config.preVote
  // A one-way partition drops what these nodes send. A split separates them from the rest.
  const side =
    isOneWay && cut === "dropIncoming"
      ? cloud.nodes.filter((node) => !minority.includes(node))
      : minority
  return {
    kind: "partition",
    at: cloud.nowMs,
    forMs: Number.POSITIVE_INFINITY,
    shape: isOneWay ? "oneWay" : "split",
    nodes: side.map(({ name }) => name)
  }
}

/** Returns a problem unless the majority follows a leader of its own. Called after ten election timeouts. */
export const checkMajorityLeader = (cloud: Cloud, { nodes }: Minority): string | undefined => {
  const leader = leaderOf(cloud)
  if (leader === undefined) return "the majority has no leader"
  if (nodes.includes(leader)) return `${leader.id} is cut off and leads`
  const { voters } = leader.raft!.configuration
  for (const { id, raft } of cloud.nodes) {
    const isCutOff = nodes.some((node) => node.id === id)
    if (isCutOff && raft?.role === "leader" && cloud.config.checkQuorum)
      return `${id} is cut off and still leads`
    if (!isCutOff && voters.includes(id) && raft?.leader !== leader.id)
      return `${id} of the majority follows ${raft?.leader ?? "no leader"}, not ${leader.id}`
  }
  return undefined
}
