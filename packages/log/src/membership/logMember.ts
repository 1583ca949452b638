/**
 * Implements the `LogMember` service: reports the log's status, decodes incoming Raft frames and answers
 * polls (the `JoinLog` requests with which other nodes announce themselves). It delegates the rest to
 * `leave.ts` and `leadershipTransfer.ts`.
 */
import * as Effect from "effect/Effect"
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { RaftFrameResult } from "@distri/rpc/server/ServerConnection"
import type { Discovery, LogMember, LogStatus } from "../protocol/LogMember.ts"
import type { Health, JoinRequest, JoinResponse } from "../protocol/LogServices.ts"
import * as Frame from "../raft/pure/Frame.ts"
import type { RaftNode } from "../raft/RaftNode.ts"
import { LogId, type ReplicatedLog } from "../protocol/ReplicatedLog.ts"
import { leaderOf } from "./bootstrap.ts"
import type { HealthMonitor } from "./healthMonitor.ts"
import { pollUntil, transferLeadership } from "./leadershipTransfer.ts"
import * as Leave from "./leave.ts"
import * as NonVoter from "./pure/NonVoter.ts"
import { nodeOf } from "../pure/VoterPolicy.ts"

interface Options extends Omit<Leave.Options, "leader"> {
  /** The leader and the members, as the other nodes last reported them. */
  readonly discovery: () => Discovery
  /** This node's own log. It rejects what it cannot serve locally, instead of forwarding it. */
  readonly local: ReplicatedLog["Service"]
  readonly health: Pick<HealthMonitor, "answer" | "current">
  /** `Bootstrap.cloudDurability`, with which a joining node compares its own. Default: `durability`. */
  readonly cloudDurability?: () => JoinResponse["durability"]
}

export const make = (options: Options): LogMember["Service"] => {
  const { raftNode, discovery, health, id, local, nowMs } = options
  /** Whether this node is a voter, or the leader has replied that it is not needed as a member. */
  const hasRole = () => {
    const raft = raftNode()
    if (raft === undefined) return false
    if (options.voter === false) return true
    const isVoter = raft.view.configuration.voters.includes(id)
    // A learner that follows a leader has no final role yet.
    return isVoter || (!raft.isMemberWithLeader && discovery().isNeeded === false)
  }
  const optionsWithLeader = { ...options, leader: () => leaderOf(raftNode(), discovery()) }
  return {
    local,
    status: Effect.sync(() => statusOf(raftNode(), discovery(), id, health.current)),
    health: (request) => health.answer(request),
    unreachableSeeds: () => (raftNode() === undefined ? discovery().unreachable : []),
    receive: (from, bytes) => receive(raftNode(), from, bytes),
    join: (request) => Effect.sync(() => answerPoll(options, request)),
    recordSnapshotProgress: (member) => raftNode()?.transfers.recordProgress(member, nowMs()),
    throttledMs: (reason) => raftNode()?.throttle.totalMs[reason] ?? 0,
    setAside: (isAside) => {
      const raft = raftNode()
      if (raft !== undefined) raft.isAside = isAside
    },
    awaitIsolated: pollUntil(options.isIsolated),
    awaitRole: pollUntil(hasRole),
    transferLeadership: transferLeadership(optionsWithLeader, "it is shutting down"),
    // If this node is the leader, it must transfer leadership before it removes itself, which `leave` does.
    remove: (node) =>
      node === nodeOf(id) ? Leave.leave(optionsWithLeader) : Leave.remove(optionsWithLeader, node),
    leave: Leave.leave(optionsWithLeader),
    leaveForShutdown: Leave.leaveForShutdown(optionsWithLeader)
  }
}

/** Handles a frame from the node `from`. Drops the messages in it that name another node as their sender. */
const receive = (
  raftNode: RaftNode | undefined,
  from: string,
  bytes: Uint8Array
): RaftFrameResult => {
  const frame = Frame.decode(bytes)
  if ("issue" in frame) return frame
  // If this node has no log with the frame's log id, it drops the frame. That is safe, because Raft resends.
  if (raftNode === undefined || frame.log !== raftNode.log) return undefined
  // An empty frame is a ping, with which a follower asks for the commit index.
  if (frame.messages.length === 0) raftNode.flushTo(from)
  else raftNode.receive(frame.messages.filter((message) => nodeOf(message.from) === from))
  return undefined
}

/** Answers a `JoinLog` request, and tells the autopilot whether the caller is leaving or could join. */
const answerPoll = (options: Options, request: JoinRequest): JoinResponse => {
  const { raftNode, durability, discovery, id, transport, autopilot } = options
  const raft = raftNode()
  // All members need the same durability, or an in-memory copy would count in a quorum like one on disk.
  if (request.durability === durability) {
    // Followers also record which nodes leave or could join, because any of them may be the next leader.
    if (request.leaves === true) autopilot.markLeaving(request.id)
    else {
      // If `leaves` is absent, an earlier mark stays.
      if (request.leaves === false) autopilot.unmarkLeaving(request.id)
      // A node with a different log cannot become a member: it would drop this log's messages.
      if (request.log === undefined || request.log === raft?.log) autopilot.addCandidate(request.id)
    }
  }
  // The request shows that the caller is up, so the transport may redial it at once.
  transport.resetBackoff(nodeOf(request.id))
  if (raft === undefined)
    return options.voter === false ? NonVoter.abstain(request) : { id, durability, members: [] }
  const { learners, voters } = raft.view.configuration
  const leader = leaderOf(raft, discovery())
  const wanted = autopilot.needsMember(request.id)
  return {
    id,
    durability: options.cloudDurability?.() ?? durability,
    log: LogId.make(raft.log),
    holds: !raft.isEmpty,
    members: raft.isMemberWithLeader ? [...voters, ...learners] : discovery().members,
    ...(leader !== undefined && { leader }),
    ...(wanted !== undefined && { wanted })
  }
}

/** The `faultTolerance` while no leader is known. A negative value means that writes have stopped. */
const leaderlessTolerance = -1

const statusOf = (
  raftNode: RaftNode | undefined,
  discovery: Discovery,
  id: IncarnationId,
  health: Health | undefined
): LogStatus => {
  if (raftNode === undefined)
    return {
      role: "replica",
      term: 0,
      leader: undefined,
      voters: [],
      learners: [],
      commit: 0,
      retainedBytes: 0,
      faultTolerance: leaderlessTolerance
    }
  const { configuration, log, role, term } = raftNode.view
  // A replica has no configuration of its own. Until the leader names the voters, all members stand in.
  const { learners, voters } =
    raftNode.isMemberWithLeader || configuration.voters.length > 0
      ? configuration
      : { voters: discovery.members, learners: [] as ReadonlyArray<string> }
  const leader = leaderOf(raftNode, discovery)
  const followerRole = voters.includes(id) ? "voter" : learners.includes(id) ? "learner" : "replica"
  return {
    role: role === "leader" ? "leader" : followerRole,
    term,
    leader,
    voters: (raftNode.isMemberWithLeader ? undefined : health?.voters) ?? voters.map(nodeOf),
    learners: learners.map(nodeOf),
    // A replica's entries bypass Raft, so only `committed` has them.
    commit: Math.max(log.commit, raftNode.committed.lastIndex),
    retainedBytes: raftNode.committed.retainedBytes,
    faultTolerance: leader === undefined ? leaderlessTolerance : (health?.faultTolerance ?? 0)
  }
}
