/**
 * Finds the cloud's log and joins it, or bootstraps a new cloud, by polling the other nodes with
 * `JoinLog` requests.
 *
 * The node whose name sorts first is the bootstrap node. It creates the log, but only after every known
 * address has replied that it has none. An unreachable node therefore never causes a second cloud. The other
 * nodes join once a node that holds data of the log replies. If the bootstrap node keeps its log in
 * memory and dies before it has replicated anything, all nodes abandon its log id permanently and start over.
 *
 * Non-members (nodes that are neither voters nor learners) keep polling, so that the leader can add them
 * later. A member polls while it has no leader, to detect that the other nodes are gone.
 */
import * as Clock from "effect/Clock"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import { withVoters } from "@distri/raft/membership/Configuration"
import { bootstrapState, joining as joiningState, type Restored } from "@distri/raft/Restored"
import { coarseSleep } from "@distri/rpc/base/sharedTimer"
import type { JoinRequest, JoinResponse } from "../protocol/LogServices.ts"
import type { RaftNode } from "../raft/RaftNode.ts"
import type { RaftTransport } from "../protocol/RaftTransport.ts"
import { type ClusterId, LogId } from "../protocol/ReplicatedLog.ts"
import { type InitialState, initialStateIdOf, install, newLogId } from "./initialState.ts"
import * as PollPeers from "./pollPeers.ts"
import type { PollResult } from "./pollPeers.ts"
import * as NonVoter from "./pure/NonVoter.ts"
import { fullMeshMax, hasLogData } from "./pure/PollTargets.ts"
import { nodeOf, voterCountFor } from "../pure/VoterPolicy.ts"
import type { Discovery } from "../protocol/LogMember.ts"

/**
 * The poll interval of a node that has yet to join a cloud of up to `fullMeshMax` nodes. All other nodes use
 * `pollMs`.
 */
const eagerPollMs = 150
const pollMs = 500
/**
 * Before it restarted, this node may have asked to leave. For this long after a start, its polls withdraw
 * that request.
 */
const rejoinMs = 3000
/** If every address refuses connections for this long, this node considers itself isolated. */
const isolatedAfterMs = 2000
/** The delay before the first warning about a stalled bootstrap, and between later warnings. */
const warnEveryMs = 5000

/** The leader's node name: from Raft if this node is a member and knows it, otherwise from discovery. */
export const leaderOf = (
  raftNode: RaftNode | undefined,
  discovery: Discovery
): string | undefined => {
  const raftLeader = raftNode?.isMemberWithLeader === true ? raftNode.view.leader : undefined
  return raftLeader === undefined ? discovery.leader : nodeOf(raftLeader)
}

interface Options {
  readonly cluster: ClusterId
  /** This node's Raft id, `name/incarnation`. `nodeOf` extracts the name. */
  readonly id: string
  readonly durability: JoinRequest["durability"]
  readonly votersMax: number
  /** If false, this node only joins, and never as a member. */
  readonly voter?: boolean | undefined
  /** The backup that a new cloud starts from. */
  readonly initial?: InitialState | undefined
  readonly beforeEmptyStart?: Effect.Effect<void> | undefined
  readonly transport: RaftTransport["Service"]
  /** Returns undefined while this node has no log. */
  readonly raftNode: () => RaftNode | undefined
  /** Assigns this node's storage to `log`, and starts Raft from the state `restored`. */
  readonly initialize: (log: LogId, restored: Restored) => Effect.Effect<void>
  /** Abandons the current log. Returns false instead if data of the log has arrived in the meantime. */
  readonly abandon: Effect.Effect<boolean>
  readonly isLeaving: () => boolean
  readonly nowMs: () => number
}

export interface Bootstrap {
  /** Polls until interrupted. */
  readonly run: Effect.Effect<never>
  readonly discovery: () => Discovery
  /** Whether every known address has refused connections for `isolatedAfterMs`. */
  readonly isIsolated: () => boolean
  /** Where the members keep the log. Only a node with `voter: false` may keep its own copy elsewhere. */
  readonly cloudDurability: () => JoinRequest["durability"]
}

export const make = Effect.fnUntraced(function* (options: Options) {
  const { raftNode, abandon, id, isLeaving, nowMs, transport } = options
  const random = yield* SecureRandom.SecureRandom
  const warn = makeWarn(nowMs)
  const startedMs = nowMs()
  const isRejoining = () => nowMs() - startedMs < rejoinMs
  const { resetWait, poll } = yield* PollPeers.make(
    transport,
    () => buildRequest(options, isRejoining()),
    nowMs
  )
  const abandonedLogDetector = new AbandonedLogDetector()
  /** The members as other nodes last reported them, except those of a recreated cloud. */
  let lastMembers: ReadonlyArray<string> = []
  /** These logs are never rejoined: this node has forgotten its votes in them, and could vote twice. */
  const abandonedLogs = new Set<LogId>()
  let discovery: Discovery = toDiscovery([], [])
  let { durability } = options
  /** The current period in which every address has refused connections, if there is one. */
  let outage: { readonly startMs: number; readonly endMs: number } | undefined

  const round = Effect.gen(function* () {
    const result = yield* poll({
      id,
      log: raftNode()?.log,
      // After a start, poll all members: any of them may be the next leader and must know that this node is
      // back.
      leader: isRejoining() ? undefined : discovery.leader,
      members: membersOf(raftNode())
    })
    const { replies, isRefused: didAllRefuse, unreachable } = result
    if (options.voter === false) durability = NonVoter.durabilityOfMembers(replies) ?? durability
    const raft = raftNode()
    // The log that this node has joined, if it has not received any data of it yet.
    const emptyLog = raft?.isEmpty === true ? LogId.make(raft.log) : undefined
    const joinableLog = raft === undefined ? logToJoin(replies, abandonedLogs) : undefined
    const isCloudRecreated =
      raft?.isEmpty === false && hasLostQuorumToOtherLog(raft, lastMembers, replies)
    // Once this node has a log, it ignores replies about other logs, unless the cloud was recreated.
    const followedLog = isCloudRecreated ? undefined : (raft?.log ?? joinableLog)
    discovery = toDiscovery(
      followedLog === undefined ? replies : replies.filter(({ log }) => log === followedLog),
      unreachable
    )
    if (!isCloudRecreated && discovery.members.length > 0) lastMembers = discovery.members
    // Only refused connections count. A timeout, or time without polls, does not show that nodes are down.
    outage = didAllRefuse ? { startMs: outage?.startMs ?? nowMs(), endMs: nowMs() } : undefined
    const abandonableLog = options.durability === "memory" ? emptyLog : undefined
    if (abandonedLogDetector.isAbandoned(abandonableLog, result, nowMs())) {
      if (!(yield* abandon)) return undefined
      abandonedLogs.add(abandonableLog!)
      return yield* Effect.logWarning(abandonedWarning)
    }
    if (raft !== undefined) {
      const other = replies.find(({ log }) => log !== undefined && log !== raft.log)
      const otherLogWarning = isCloudRecreated ? cloudRecreatedWarning : foreignLogWarning
      if (other !== undefined) return yield* warn(otherLogWarning(other))
      const hasLeader = raft.isMemberWithLeader || discovery.leader !== undefined
      return yield* hasLeader
        ? Effect.void
        : warn(noLeaderWarning({ durability, id }, votersOf(raft, lastMembers), result))
    }
    if (isLeaving()) return undefined
    yield* joinOrCreateCloud(options, random, warn, result, joinableLog)
  })

  const run = Effect.gen(function* () {
    if (needsNoPoll(raftNode(), id) && !isLeaving()) {
      outage = undefined
      resetWait()
      return yield* coarseSleep(pollMs)
    }
    yield* round
    const isEager = raftNode() === undefined && (yield* transport.addresses).length < fullMeshMax
    // Jitter keeps nodes that started together from polling in lockstep.
    yield* Effect.sleep((isEager ? eagerPollMs : pollMs) * (0.75 + (yield* Random.next) / 2))
  }).pipe(Effect.forever)

  const isIsolated = () => outage !== undefined && outage.endMs - outage.startMs >= isolatedAfterMs
  const cloudDurability = () => durability
  return { run, discovery: () => discovery, isIsolated, cloudDurability } satisfies Bootstrap
})

/** Builds the poll request. A leaving node polls too, because it keeps serving for a while. */
const buildRequest = (
  { cluster, raftNode, durability, id, isLeaving, voter }: Options,
  isRejoining: boolean
): JoinRequest => ({
  cluster,
  id,
  durability,
  ...(raftNode()?.isEmpty === false && { log: LogId.make(raftNode()!.log) }),
  ...(voter === false && { log: NonVoter.log }),
  // `false` withdraws an earlier request to leave.
  ...(isLeaving() ? { leaves: true } : isRejoining && { leaves: false })
})

const membersOf = (raftNode: RaftNode | undefined): ReadonlyArray<string> =>
  raftNode === undefined
    ? []
    : [...raftNode.view.configuration.voters, ...raftNode.view.configuration.learners]

/** `lastMembers` stands in for the voters on a replica, which has no configuration of its own. */
const votersOf = ({ view }: Pick<RaftNode, "view">, lastMembers: ReadonlyArray<string>) =>
  view.configuration.voters.length > 0 ? view.configuration.voters : lastMembers

const needsNoPoll = (raftNode: RaftNode | undefined, id: string) =>
  raftNode?.isMemberWithLeader === true && membersOf(raftNode).includes(id)

/** For a node without a log: joins `joinableLog`, creates the cloud, or warns why it can do neither yet. */
const joinOrCreateCloud = Effect.fnUntraced(function* (
  options: Options,
  random: typeof SecureRandom.SecureRandom.Service,
  warn: (message: string) => Effect.Effect<void>,
  { replies, unreachable }: PollResult,
  joinableLog: LogId | undefined
) {
  const { id, initialize, voter = true } = options
  const mismatch = voter ? mismatchWarning(options, replies, joinableLog) : undefined
  if (mismatch !== undefined) return yield* warn(mismatch)
  if (joinableLog !== undefined) return yield* initialize(joinableLog, joiningState)
  // Compare the names that the nodes report, because one node can have several addresses.
  const isBootstrapNode = voter && replies.every((other) => nodeOf(id) < nodeOf(other.id))
  if (unreachable.length > 0)
    return yield* warn(
      isBootstrapNode ? bootstrapWarning(unreachable) : joiningWarning(unreachable)
    )
  const withLog = replies.find(({ log }) => log !== undefined)
  if (withLog !== undefined) return yield* warn(unjoinableWarning(withLog))
  yield* isBootstrapNode ? createCloud(options, random, replies) : warn(noCloudWarning)
})

const createCloud = Effect.fnUntraced(function* (
  { beforeEmptyStart, initialize, cluster, id, initial, votersMax }: Options,
  random: typeof SecureRandom.SecureRandom.Service,
  others: ReadonlyArray<JoinResponse>
) {
  if (initial === undefined && beforeEmptyStart !== undefined) yield* beforeEmptyStart
  const logId = newLogId(yield* random.uuidV4(), initial, yield* Clock.currentTimeMillis)
  const voterCount = voterCountFor(others.length + 1, votersMax)
  const otherIds = others.map((other) => other.id).toSorted()
  const voters = [id, ...otherIds.slice(0, voterCount - 1)]
  const emptyState = bootstrapState(withVoters(voters))
  yield* initialize(logId, initial ? yield* install(initial, emptyState) : emptyState)
  if (initial !== undefined)
    yield* Effect.logInfo(`restored the backup of version ${initial.index}, digest ${initial.id}`)
  // Bootstrapping a single-node cloud is routine, so it is logged at debug level.
  const logMessage = others.length === 0 ? Effect.logDebug : Effect.logInfo
  yield* logMessage(
    `this node has bootstrapped the cloud "${cluster}"; voters: ${voters.join(", ")}`
  )
})

/** If the replies name several logs, chooses one that has a leader. */
const logToJoin = (
  replies: ReadonlyArray<JoinResponse>,
  abandonedLogs: ReadonlySet<LogId>
): LogId | undefined => {
  const eligible = replies.filter(({ log }) => log !== undefined && !abandonedLogs.has(log))
  const withData = eligible.filter((reply) => hasLogData(reply, reply.log!))
  const logs = new Set(withData.map(({ log }) => log))
  return logs.size === 1
    ? withData[0]!.log
    : withData.find(({ leader }) => leader !== undefined)?.log
}

/** Returns a throttled logger: at most one warning every `warnEveryMs`, and none in the first interval. */
const makeWarn = (nowMs: () => number) => {
  let warnedMs = nowMs()
  return (message: string) =>
    Effect.suspend(() => {
      if (nowMs() - warnedMs < warnEveryMs) return Effect.void
      warnedMs = nowMs()
      return Effect.logWarning(message)
    })
}

const bootstrapWarning = (unreachable: ReadonlyArray<string>) =>
  `this node bootstraps the cloud once all known nodes have answered; ${unreachable.join(", ")} did not`

const joiningWarning = (unreachable: ReadonlyArray<string>) =>
  `this node is looking for a cloud to join; ${unreachable.join(", ")} did not reply`

const unjoinableWarning = ({ id }: JoinResponse) =>
  `this node is looking for a cloud to join; ${nodeOf(id)} knows of a cloud that this node cannot join yet`

const noCloudWarning =
  "this node is looking for a cloud to join; no known node has a cloud yet, and the node whose name sorts first will create it"

/** Says why this node must not join `joinableLog` or bootstrap a cloud with the nodes that replied. */
const mismatchWarning = (
  { durability, initial }: Options,
  replies: ReadonlyArray<JoinResponse>,
  joinableLog: LogId | undefined
): string | undefined => {
  const other = replies.find((reply) => reply.durability !== durability)
  if (other !== undefined) return durabilityWarning(other, durability)
  if (initial === undefined) return
  if (joinableLog !== undefined && initialStateIdOf(joinableLog) === initial.id) return
  const foreign = replies.find(
    ({ log }) => log !== undefined && initialStateIdOf(log) !== initial.id
  )
  return (
    foreign &&
    `${nodeOf(foreign.id)} belongs to a cloud that was not restored from this node's backup; to restore, stop all nodes of that cloud, and start every node empty and with the same backup; to join that cloud, start this node without the backup`
  )
}

const durabilityWarning = ({ id, durability: theirs }: JoinResponse, ours: string) =>
  `${nodeOf(id)} keeps its log ${describeStorage(theirs)}, and this node ${describeStorage(ours)}; give all nodes of a cloud a folder for data, or none`

const describeStorage = (durability: string) => (durability === "memory" ? "in memory" : "on disk")

/** A voter that has lost its data replies with another id, so a slow election is not taken for a loss (LM27). */
const noLeaderWarning = (
  { durability, id }: Pick<Options, "durability" | "id">,
  voters: ReadonlyArray<string>,
  { replies, unreachable }: PollResult
) => {
  // The others may have a leader that this node cannot reach.
  if (unreachable.length > 0)
    return `this node cannot reach a leader; ${unreachable.join(", ")} did not reply: start any stopped nodes, or check the network`
  const start = "no node leads the log now"
  const intact = voters.filter(
    (voter) => voter === id || replies.some((other) => other.id === voter)
  )
  if (voters.length === 0 || intact.length * 2 > voters.length)
    return `${start}; no election has succeeded yet: if this lasts, check the load, the disks and the logs of the voters`
  return durability === "memory"
    ? `${start}; if this lasts, too many voters have lost their in-memory log: "distri recover" saves what is left; restart all nodes to create a new, empty cloud`
    : `${start}; if this lasts, too many voters have lost their data folders: restore the folders, or see "distri recover --help"`
}

const abandonedWarning =
  "the node that bootstrapped the cloud is gone, and no other node holds data of its log; the cloud is bootstrapped again"

/** The operator has to act, because a node never abandons a log on disk automatically. */
const restartAdvice =
  "restart this node to follow it, with another folder if it has one (data): data that only this node holds stays in the old folder"

/** For a node that was unreachable while its cloud was recreated, and still follows the old log. */
const cloudRecreatedWarning = ({ id }: JoinResponse) =>
  `${nodeOf(id)} has a different log than this node: the cloud was recreated; ${restartAdvice}`

const foreignLogWarning = ({ id }: JoinResponse) =>
  `${nodeOf(id)} has a different log than this node: if it belongs to another cloud, give one of the two another name (cluster); if this node's cloud was recreated, ${restartAdvice}`

const toDiscovery = (
  replies: ReadonlyArray<JoinResponse>,
  unreachable: ReadonlyArray<string>
): Discovery => {
  // Prefer the leader's reply (only the leader sets `wanted`), then that of a node that knows the leader.
  const best =
    replies.find(({ wanted }) => wanted !== undefined) ??
    replies.find(({ leader }) => leader !== undefined) ??
    replies.find(({ members }) => members.length > 0)
  return { leader: best?.leader, members: best?.members ?? [], isNeeded: best?.wanted, unreachable }
}

/** How long all nodes must keep reporting that they hold no data of the log. */
const abandonAfterMs = 3000

/**
 * Detects that no node holds data of the log that this node joined, because the bootstrap node died before it
 * replicated anything. Used only with in-memory storage, where a restart loses the data.
 *
 * Every node must report this twice: once to start the timer, and again in reply to a later request. This
 * rules out stale replies that were in flight while some node still held data.
 */
export class AbandonedLogDetector {
  /** The log whose data no node held in the last poll, and since when that has been so. */
  #goneLog: string | undefined
  #goneSinceMs = 0

  /** Records a poll result. `log` is this node's log if it is still empty here, and otherwise undefined. */
  isAbandoned(log: string | undefined, poll: PollResult, nowMs: number): boolean {
    const { replies, sentAtMs, unreachable } = poll
    const isGone =
      log !== undefined &&
      unreachable.length === 0 &&
      !replies.some((reply) => hasLogData(reply, log))
    if (!isGone || log !== this.#goneLog) this.#goneSinceMs = nowMs
    this.#goneLog = isGone ? log : undefined
    return isGone && nowMs - this.#goneSinceMs >= abandonAfterMs && sentAtMs > this.#goneSinceMs
  }
}

/**
 * Whether at least half of the voters have a different log, so that this node's log has lost its quorum. This
 * tells a recreated cloud from an unrelated one: a non-voter with a different log proves nothing.
 */
export const hasLostQuorumToOtherLog = (
  { log, view }: Pick<RaftNode, "log" | "view">,
  lastMembers: ReadonlyArray<string>,
  replies: ReadonlyArray<JoinResponse>
): boolean => {
  const voterNames = votersOf({ view }, lastMembers).map(nodeOf)
  const withOtherLog = new Set(
    replies.flatMap((other) =>
      other.log === undefined || other.log === log ? [] : [nodeOf(other.id)]
    )
  )
  const remaining = voterNames.filter((node) => !withOtherLog.has(node))
  return voterNames.length > 0 && remaining.length * 2 <= voterNames.length
}
