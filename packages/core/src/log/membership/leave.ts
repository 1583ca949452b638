/**
 * Removes a node from the members of the log without losing the quorum.
 *
 * The leaving node notifies its peers, transfers leadership if it is the leader, and sends `LeaveLog` to
 * the leader, which runs `remove`. A sole voter first waits until the autopilot has promoted a successor.
 */
import type { IncarnationId } from "@distri/raft/IncarnationId"
import { members } from "@distri/raft/membership/Configuration"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { JoinLog, type JoinQuestion, LeaveLog } from "../LogServices.ts"
import type { RaftNode } from "../raft/RaftNode.ts"
import { callAt, nodeAt, type RaftTransport } from "../RaftTransport.ts"
import { type ClusterId, LogId, Unavailable } from "../ReplicatedLog.ts"
import type { Autopilot } from "./autopilot.ts"
import { handOver, presentMs, until } from "./leadershipTransfer.ts"
import { meshMax } from "./pure/PollTargets.ts"
import { nodeOf } from "./pure/VoterPolicy.ts"

const removeTimeout = "5 seconds"
const notifyTimeout = "300 millis"
/** Generous, because the successor of a sole voter may have to fetch the whole database. */
const replaceTimeout = "30 seconds"

interface Options {
  readonly cluster: ClusterId
  readonly durability: JoinQuestion["durability"]
  readonly id: IncarnationId
  readonly raftNode: () => RaftNode | undefined
  /** The name of the leader, if known. */
  readonly leader: () => string | undefined
  readonly nowMs: () => number
  readonly peers: RaftTransport["Service"]
  readonly autopilot: Autopilot
  /** Whether every known address refuses connections. */
  readonly isAlone: () => boolean
  /** Sets whether this node's polls announce that it is leaving. */
  readonly setLeaving: (isLeaving: boolean) => void
}

const unavailable = (reason: Unavailable["reason"]) => Effect.fail(new Unavailable({ reason }))

/** On the leader, marks every incarnation of the node `gone` for removal and waits until all are removed. */
export const remove = (
  { raftNode, autopilot }: Pick<Options, "raftNode" | "autopilot">,
  gone: string
): Effect.Effect<void, Unavailable> =>
  Effect.suspend(() => {
    const current = raftNode()
    if (current === undefined || !current.leads) return unavailable("NoLeader")
    const { voters } = current.view.configuration
    const ids = () => membersOf(current, gone)
    if (voters.length === 1 && ids().includes(voters[0]!)) return unavailable("NoQuorum")
    for (const member of ids()) autopilot.leaving(member)
    return until(() => ids().length === 0 || !current.leads).pipe(
      Effect.timeoutOrElse({ duration: removeTimeout, orElse: () => unavailable("NoQuorum") }),
      Effect.andThen(() => (ids().length === 0 ? Effect.void : unavailable("NoLeader")))
    )
  })

const membersOf = ({ view }: RaftNode, node: string): ReadonlyArray<IncarnationId> =>
  members(view.configuration).filter((member) => nodeOf(member) === node)

/**
 * Removes this node from the members, with retries. On failure the node remains a member, and notifies its
 * peers that it is no longer leaving.
 */
export const leave = (options: Options): Effect.Effect<void, Unavailable> =>
  Effect.tapError(end(options), () =>
    Effect.suspend(() => {
      options.setLeaving(false)
      options.autopilot.stays(options.id)
      return notifyPeers(options, false)
    })
  )

/** Like `leave`, for a node that stops regardless: a failure does not withdraw the request to leave. */
export const end = (options: Options): Effect.Effect<void, Unavailable> =>
  Effect.suspend(() => {
    const { raftNode, id, setLeaving } = options
    const voters = raftNode()?.view.configuration.voters ?? []
    const isOnly = voters.length === 1 && voters[0] === id
    const sinceMs = options.nowMs()
    setLeaving(true)
    if (voters.length === 0) return notifyPeers(options, true)
    const requestRemoval = Effect.andThen(
      Effect.ignore(handOver(options)),
      askToLeave(options)
    ).pipe(
      Effect.retry({
        schedule: Schedule.spaced("100 millis"),
        times: 50,
        while: () => !options.isAlone() && (isOnly || hasOthers(options))
      })
    )
    return notifyPeers(options, true).pipe(
      Effect.andThen(isOnly ? replaceOnlyVoter(options, sinceMs) : Effect.void),
      Effect.andThen(requestRemoval)
    )
  })

/** Whether any live node is staying. If not, no node can commit the removal and retrying is pointless. */
const hasOthers = ({ raftNode, id, nowMs, autopilot }: Options): boolean => {
  const current = raftNode()
  const voters = current?.view.configuration.voters ?? []
  const isPresent = (voter: IncarnationId) =>
    nowMs() - (current?.lastContactMs.get(voter) ?? -Infinity) < presentMs
  return (
    autopilot.hasSuccessor ||
    voters.some((voter) => voter !== id && !autopilot.isLeaving(voter) && isPresent(voter))
  )
}

/** Waits until the autopilot has replaced this node, the sole voter, with another node. */
const replaceOnlyVoter = (options: Options, sinceMs: number): Effect.Effect<void, Unavailable> =>
  Effect.suspend(() => {
    const { raftNode, id, autopilot } = options
    autopilot.leaving(id)
    const isMember = () => membersOf(raftNode()!, nodeOf(id)).includes(id)
    return awaitSuccessor(options, sinceMs).pipe(
      Effect.andThen(until(() => !isMember() || !autopilot.hasSuccessor)),
      Effect.timeoutOption(replaceTimeout),
      Effect.andThen(Effect.suspend(() => (isMember() ? unavailable("NoQuorum") : Effect.void)))
    )
  })

/** Waits only with in-memory storage, where the data would be lost: an absent node may be restarting. */
const awaitSuccessor = (
  { durability, isAlone, peers, autopilot }: Options,
  sinceMs: number
): Effect.Effect<void> =>
  Effect.flatMap(durability === "memory" ? peers.known : Effect.succeed([]), (awaited) => {
    const allStop = () =>
      awaited.every((address) => autopilot.stopsToo(nodeAt(peers, address) ?? address, sinceMs))
    return until(() => autopilot.hasSuccessor || isAlone() || allStop())
  })

/**
 * Announces whether this node is leaving. A future leader might otherwise act on stale information, and
 * re-add a node that left or remove one that stayed. In a large cloud only connected nodes are notified,
 * because only they were polled recently.
 */
const notifyPeers = (
  { cluster, durability, id, peers }: Options,
  leaves: boolean
): Effect.Effect<void> =>
  Effect.flatMap(peers.known, (addresses) =>
    Effect.forEach(
      addresses.filter(
        (at) => addresses.length < meshMax || peers.isConnected?.(nodeAt(peers, at) ?? at) !== false
      ),
      (address) =>
        callAt(peers, address)(JoinLog, { cluster, id, durability, leaves }).pipe(
          Effect.timeoutOption(notifyTimeout),
          Effect.ignore
        ),
      { concurrency: "unbounded", discard: true }
    )
  )

const askToLeave = ({
  cluster,
  raftNode,
  id,
  leader,
  peers
}: Options): Effect.Effect<void, Unavailable> =>
  Effect.suspend((): Effect.Effect<void, Unavailable> => {
    const current = raftNode()
    if (current === undefined) return Effect.void
    const node = nodeOf(id)
    const reported = leader()
    // Stale replies may still name this node as the leader. In that case, try the first voter.
    const [successor = id] = current.view.configuration.voters
    const to = reported === undefined || reported === node ? nodeOf(successor) : reported
    if (to === node) return unavailable("NoLeader")
    return peers
      .call(to)(LeaveLog, { cluster, log: LogId.make(current.log), node })
      .pipe(
        Effect.catchTag("LinkFailed", () => unavailable("NoLeader")),
        Effect.catchTag(["LogRegressed", "WrongCluster"], ({ _tag }) => unavailable(_tag))
      )
  })
