/** Queries about the simulated cluster's leader, configuration and quorum. */
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { Configuration } from "@distri/raft/membership/Configuration"
import type { Cloud } from "./Cloud.ts"
import type { Process } from "./Process.ts"

/** An empty list counts as a majority, because `votersOutgoing` is empty outside a joint configuration. */
const hasMajority = (ids: ReadonlyArray<IncarnationId>, isAlive: (id: IncarnationId) => boolean) =>
  ids.length === 0 || 2 * ids.filter(isAlive).length > ids.length

/**
 * Whether the voters that satisfy `isAlive` form a quorum, among both the old and the new voters of a joint
 * configuration.
 */
export const hasQuorum = (
  configuration: Configuration,
  isAlive: (id: IncarnationId) => boolean
): boolean =>
  hasMajority(configuration.voters, isAlive) && hasMajority(configuration.votersOutgoing, isAlive)

/** The newest leader: the node in the leader role with the highest term. */
export const leaderOf = (cloud: Cloud): Process | undefined => {
  let leader: Process | undefined
  for (const node of cloud.nodes) {
    if (node.raft?.role !== "leader") continue
    if (leader === undefined || node.raft.term > leader.raft!.term) leader = node
  }
  return leader
}

/** The node in the leader role with the lowest term. If there are two leaders, this is the deposed one. */
export const oldestLeader = (cloud: Cloud): Process | undefined => {
  let oldest: Process | undefined
  for (const node of cloud.nodes) {
    if (node.raft?.role !== "leader") continue
    if (oldest === undefined || node.raft.term < oldest.raft!.term) oldest = node
  }
  return oldest
}

/** The configuration of the node with the highest applied index, whether that node is up or down. */
export const latestConfiguration = (cloud: Cloud): Configuration | undefined => {
  let latest: Process | undefined
  for (const node of cloud.nodes) {
    if (node.stateMachine.appliedIndex >= (latest?.stateMachine.appliedIndex ?? 0)) latest = node
  }
  return latest?.raft?.configuration ?? latest?.lastConfiguration
}

/**
 * Whether a quorum survives the loss of the disk of `victim`. False while a pending membership change could
 * alter the quorum. A voter that has already lost its disk does not count: its node now has another id.
 */
export const canLoseDisk = (cloud: Cloud, victim: Process): boolean => {
  const configuration = latestConfiguration(cloud)
  return (
    configuration !== undefined &&
    configuration.voters.length > 0 &&
    cloud.nodes.every((node) => isUnusedSpare(node) || hasNoPendingChange(node)) &&
    hasQuorum(configuration, (id) => id !== victim.id && cloud.node(id) !== undefined)
  )
}

const isUnusedSpare = (node: Process): boolean => !node.isProvisioned

/** Whether every membership change on the node's disk is committed and, if the node is up, applied. */
const hasNoPendingChange = (node: Process): boolean => {
  const { disk } = node
  for (let index = disk.hardState.commit + 1; index <= disk.lastIndex; index++) {
    if (disk.entry(index)?.kind === "confChange") return false
  }
  return hasAppliedChanges(node)
}

/** Whether the node has applied every membership change in its log. True for a node that is down. */
export const hasAppliedChanges = ({ raft }: Process): boolean => {
  if (raft === undefined) return true
  for (let index = raft.log.applied + 1; index <= raft.log.lastIndex; index++) {
    if (raft.log.entry(index)?.kind === "confChange") return false
  }
  return true
}
