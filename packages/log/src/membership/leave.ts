/**
 * Removes a node from the members of the log (its voters and learners) without losing the quorum.
 *
 * The leaving node notifies the other nodes, transfers leadership if it is the leader, and sends `LeaveLog`
 * to the leader, which runs `remove`. The removal itself is proposed by the autopilot (`autopilot.ts`), which
 * manages the members on the leader. A sole voter first waits until its autopilot has promoted a successor:
 * a live learner, or another node that asks to join.
 */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { IncarnationId } from "@distri/raft/IncarnationId"
import { members } from "@distri/raft/membership/Configuration"
import { JoinLog, type JoinRequest, LeaveLog } from "../protocol/LogServices.ts"
import type { RaftNode } from "../raft/RaftNode.ts"
import { isDisconnected, type RaftTransport } from "../protocol/RaftTransport.ts"
import { type ClusterId, LogId, Unavailable } from "../protocol/ReplicatedLog.ts"
import type { Autopilot } from "./autopilot.ts"
import { pollUntil, transferLeadership, unresponsiveAfterMs } from "./leadershipTransfer.ts"
import { fullMeshMax } from "./pure/PollTargets.ts"
import { nodeOf } from "../pure/VoterPolicy.ts"

const removeTimeout = "5 seconds"
const notifyTimeout = "300 millis"
/** Generous, because the successor of a sole voter may have to fetch the whole database. */
const replaceTimeout = "30 seconds"

export interface Options {
  readonly cluster: ClusterId
  readonly durability: JoinRequest["durability"]
  readonly id: IncarnationId
  /** If false, this node is never a member. */
  readonly voter?: boolean | undefined
  /** Undefined while this node has not created or joined a log. */
  readonly raftNode: () => RaftNode | undefined
  /** The name of the leader, if known. */
  readonly leader: () => string | undefined
  readonly nowMs: () => number
  readonly transport: RaftTransport["Service"]
  /** Decides which nodes are members. */
  readonly autopilot: Autopilot
  /** Whether every known address refuses connections. */
  readonly isIsolated: () => boolean
  /** Sets whether this node's `JoinLog` requests (polls) announce that it is leaving. */
  readonly setLeaving: (isLeaving: boolean) => void
}

const unavailable = (reason: Unavailable["reason"]) => Effect.fail(new Unavailable({ reason }))

/**
 * On the leader, marks every member id of `nodeName` for removal and waits until all are removed. A node
 * gets a new id whenever it starts with empty storage.
 */
export const remove = (
  { raftNode, autopilot }: Pick<Options, "raftNode" | "autopilot">,
  nodeName: string
): Effect.Effect<void, Unavailable> =>
  Effect.suspend(() => {
    const raft = raftNode()
    if (raft === undefined || !raft.isLeader) return unavailable("NoLeader")
    const { voters } = raft.view.configuration
    const memberIds = () => memberIdsOf(raft, nodeName)
    if (voters.length === 1 && memberIds().includes(voters[0]!)) return unavailable("NoQuorum")
    for (const member of memberIds()) autopilot.markLeaving(member)
    return pollUntil(() => memberIds().length === 0 || !raft.isLeader).pipe(
      Effect.timeoutOrElse({ duration: removeTimeout, orElse: () => unavailable("NoQuorum") }),
      Effect.andThen(() => (memberIds().length === 0 ? Effect.void : unavailable("NoLeader")))
    )
  })

const memberIdsOf = ({ view }: RaftNode, nodeName: string): ReadonlyArray<IncarnationId> =>
  members(view.configuration).filter((member) => nodeOf(member) === nodeName)

/**
 * Removes this node from the members, with retries. On failure it withdraws the request, and notifies the
 * other nodes that it is no longer leaving.
 */
export const leave = (options: Options): Effect.Effect<void, Unavailable> =>
  Effect.tapError(leaveForShutdown(options), () =>
    Effect.suspend(() => {
      options.setLeaving(false)
      options.autopilot.unmarkLeaving(options.id)
      return announceLeaving(options, false)
    })
  )

/** Like `leave`, for a node that stops regardless: a failure does not withdraw the request to leave. */
export const leaveForShutdown = (options: Options): Effect.Effect<void, Unavailable> =>
  Effect.suspend(() => {
    const { raftNode, id, setLeaving } = options
    // An announcement would make it count towards the size of the cloud.
    if (options.voter === false) return Effect.void
    const voters = raftNode()?.view.configuration.voters ?? []
    const isSoleVoter = voters.length === 1 && voters[0] === id
    const leavingSinceMs = options.nowMs()
    setLeaving(true)
    // This node knows no voters, so it is not a member yet and needs no removal.
    if (voters.length === 0) return announceLeaving(options, true)
    const requestRemoval = Effect.andThen(
      Effect.ignore(transferLeadership(options)),
      sendLeaveRequest(options)
    ).pipe(
      Effect.retry({
        schedule: Schedule.spaced("100 millis"),
        times: 50,
        // A sole voter gets here only after a successor has replaced it.
        while: () => !options.isIsolated() && (isSoleVoter || hasStayingNode(options))
      })
    )
    return announceLeaving(options, true).pipe(
      Effect.andThen(isSoleVoter ? replaceSoleVoter(options, leavingSinceMs) : Effect.void),
      Effect.andThen(requestRemoval)
    )
  })

/** Whether a successor, or a responsive voter that is not leaving, remains to commit the removal. */
const hasStayingNode = ({ raftNode, id, nowMs, autopilot }: Options): boolean => {
  const raft = raftNode()
  const voters = raft?.view.configuration.voters ?? []
  const isResponsive = (voter: IncarnationId) =>
    nowMs() - (raft?.lastContactMs.get(voter) ?? -Infinity) < unresponsiveAfterMs
  return (
    autopilot.hasSuccessor ||
    voters.some((voter) => voter !== id && !autopilot.isLeaving(voter) && isResponsive(voter))
  )
}

/**
 * Asks the autopilot to replace this node, the sole voter, with another node. Fails if there is no successor,
 * or if the replacement takes longer than `replaceTimeout`.
 */
const replaceSoleVoter = (
  options: Options,
  leavingSinceMs: number
): Effect.Effect<void, Unavailable> =>
  Effect.suspend(() => {
    const { raftNode, id, autopilot } = options
    autopilot.markLeaving(id)
    const isMember = () => members(raftNode()!.view.configuration).includes(id)
    return awaitSuccessor(options, leavingSinceMs).pipe(
      Effect.andThen(pollUntil(() => !isMember() || !autopilot.hasSuccessor)),
      Effect.timeoutOption(replaceTimeout),
      Effect.andThen(Effect.suspend(() => (isMember() ? unavailable("NoQuorum") : Effect.void)))
    )
  })

/**
 * With in-memory storage, the data is lost without a successor, and an absent node may only be restarting.
 * So this waits until a successor appears, or all other nodes are down or stopping. With other storage, it
 * returns at once.
 */
const awaitSuccessor = (
  { durability, isIsolated, transport, autopilot }: Options,
  leavingSinceMs: number
): Effect.Effect<void> =>
  durability !== "memory"
    ? Effect.void
    : Effect.flatMap(transport.addresses, (addresses) => {
        const areAllStopping = () =>
          addresses.every((address) =>
            autopilot.isStoppingToo(transport.nodeAt(address) ?? address, leavingSinceMs)
          )
        return pollUntil(() => autopilot.hasSuccessor || isIsolated() || areAllStopping())
      })

/**
 * Announces in a `JoinLog` poll whether this node is leaving. A future leader might otherwise act on stale
 * information, and re-add a node that left or remove one that stayed. In a cloud of more than `fullMeshMax`
 * nodes, only connected nodes are notified, because only they were polled recently.
 */
const announceLeaving = (
  { cluster, durability, id, transport }: Options,
  isLeaving: boolean
): Effect.Effect<void> =>
  Effect.flatMap(transport.addresses, (otherAddresses) => {
    const isFullMesh = otherAddresses.length + 1 <= fullMeshMax
    return Effect.forEach(
      otherAddresses.filter((address) => isFullMesh || mayBeConnected(transport, address)),
      (address) =>
        transport
          .callAddress(address)(JoinLog, { cluster, id, durability, leaves: isLeaving })
          .pipe(Effect.timeoutOption(notifyTimeout), Effect.ignore),
      { concurrency: "unbounded", discard: true }
    )
  })

const mayBeConnected = (transport: RaftTransport["Service"], address: string) =>
  !isDisconnected(transport, transport.nodeAt(address) ?? address)

const sendLeaveRequest = ({
  cluster,
  raftNode,
  id,
  leader,
  transport
}: Options): Effect.Effect<void, Unavailable> =>
  Effect.suspend((): Effect.Effect<void, Unavailable> => {
    const raft = raftNode()
    if (raft === undefined) return Effect.void
    const node = nodeOf(id)
    const reportedLeader = leader()
    // Stale poll replies may still name this node as the leader. In that case, try the first voter.
    const [firstVoter = id] = raft.view.configuration.voters
    const target =
      reportedLeader === undefined || reportedLeader === node ? nodeOf(firstVoter) : reportedLeader
    if (target === node) return unavailable("NoLeader")
    return transport
      .call(target)(LeaveLog, { cluster, log: LogId.make(raft.log), node })
      .pipe(
        Effect.catchTag("CallFailed", () => unavailable("NoLeader")),
        Effect.catchTag(["LogRegressed", "WrongCluster"], ({ _tag }) => unavailable(_tag))
      )
  })
