/**
 * Finds the cloud's log and joins it, or founds a new cloud, by polling the other nodes.
 *
 * The node whose name sorts first founds the cloud, but only after every known address has replied that it
 * has no log. An unreachable node therefore never causes a second cloud. The other nodes join when a reply
 * comes from a node that holds data of the log. If an in-memory founder dies before it has replicated
 * anything, all nodes abandon its log id permanently and start over.
 *
 * Non-members keep polling, so that the leader knows them as candidates. A member polls while it has no
 * leader, to detect that the other nodes are gone.
 */
import { withVoters } from "@distri/raft/membership/Configuration"
import { founding, joining, type Restored } from "@distri/raft/Restored"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import { pause } from "../../sharedTimer.ts"
import type { JoinAnswer, JoinQuestion } from "../LogServices.ts"
import type { RaftNode } from "../raft/RaftNode.ts"
import type { RaftTransport } from "../RaftTransport.ts"
import { type ClusterId, LogId } from "../ReplicatedLog.ts"
import * as PollPeers from "./pollPeers.ts"
import type { PollResult } from "./pollPeers.ts"
import { holds, meshMax } from "./pure/PollTargets.ts"
import { nodeOf, votersWanted } from "./pure/VoterPolicy.ts"

/** The poll interval of a node that has yet to join a small cloud. All other nodes use `pollMs`. */
const eagerPollMs = 150
const pollMs = 500
/** For this long after a start, polls withdraw any leave that the previous process announced. */
const rejoinMs = 3000
/** If every address refuses connections for this long, this node considers itself alone. */
const aloneAfterMs = 2000
/** The delay before the first warning about a stalled bootstrap, and between later warnings. */
const warnEveryMs = 5000

/** The state of the log according to the latest replies of other nodes. */
export interface PeerView {
  readonly leader: string | undefined
  /** The ids of the voters and learners. */
  readonly members: ReadonlyArray<string>
  /** Whether this node is a member or will become one. Undefined until the leader has decided. */
  readonly wanted: boolean | undefined
  /** The polled addresses that have not replied. */
  readonly silent: ReadonlyArray<string>
}

interface Options {
  readonly cluster: ClusterId
  readonly id: string
  readonly durability: JoinQuestion["durability"]
  readonly votersMax: number
  readonly peers: RaftTransport["Service"]
  readonly raftNode: () => RaftNode | undefined
  readonly begin: (log: LogId, restored: Restored) => Effect.Effect<void>
  /** Abandons the current log. Returns false instead if data of the log has arrived in the meantime. */
  readonly abandon: Effect.Effect<boolean>
  readonly isLeaving: () => boolean
  readonly nowMs: () => number
}

export interface Bootstrap {
  /** Polls until interrupted. */
  readonly run: Effect.Effect<never>
  readonly peerView: () => PeerView
  /** Whether every known address has refused connections for `aloneAfterMs`. */
  readonly isAlone: () => boolean
}

export const make = Effect.fnUntraced(function* (options: Options) {
  const { begin, raftNode, durability, abandon, id, isLeaving, nowMs, peers } = options
  const random = yield* SecureRandom.SecureRandom
  const warn = makeWarn(nowMs)
  const startedMs = nowMs()
  const isRejoining = () => nowMs() - startedMs < rejoinMs
  const { resetWait, poll } = yield* PollPeers.make(
    peers,
    () => question(options, isRejoining()),
    nowMs
  )
  const detector = new AbandonedLogDetector()
  let lastMembers: ReadonlyArray<string> = []
  /** These logs are never rejoined: this node has forgotten its votes in them, and could vote twice. */
  const abandonedLogs = new Set<LogId>()
  let peerView: PeerView = toPeerView([], [])
  /** The times of the first and the latest consecutive round in which every address refused. */
  let refusedMs: readonly [number, number] | undefined

  const round = Effect.gen(function* () {
    const result = yield* poll({
      id,
      log: raftNode()?.log,
      // After a start, poll all members: any of them may be the next leader and must know of the return.
      leader: isRejoining() ? undefined : peerView.leader,
      members: membersOf(raftNode())
    })
    const { answers, isRefused, silent } = result
    const own = raftNode()
    const empty = own?.isEmpty === true ? LogId.make(own.log) : undefined
    const found = own === undefined ? logToJoin(answers, abandonedLogs) : empty
    const isSuperseded =
      own !== undefined && !own.isEmpty && majorityMovedOn(own, lastMembers, answers)
    // Once this node has a log, it ignores replies about other logs, unless its own is superseded.
    const followed = isSuperseded ? undefined : (found ?? own?.log)
    peerView = toPeerView(
      followed === undefined ? answers : answers.filter(({ log }) => log === followed),
      silent
    )
    if (!isSuperseded && peerView.members.length > 0) lastMembers = peerView.members
    // Only refused connections count. A timeout, or time without polls, does not show that nodes are down.
    refusedMs = isRefused ? [refusedMs?.[0] ?? nowMs(), nowMs()] : undefined
    if (detector.isAbandoned(durability === "memory" ? empty : undefined, result, nowMs())) {
      if (yield* abandon) abandonedLogs.add(empty!)
      return yield* Effect.logWarning(founderLost)
    }
    if (own !== undefined) {
      const other = answers.find(({ log }) => log !== undefined && log !== own.log)
      if (other !== undefined)
        return yield* warn(isSuperseded ? cloudRecreated(other) : foreignLog(other))
      const hasLeader = own.hasLeader || peerView.leader !== undefined
      return yield* hasLeader ? Effect.void : warn(leaderless(silent, durability))
    }
    if (isLeaving()) return undefined
    const mismatch = answers.find((answer) => answer.durability !== durability)
    if (mismatch !== undefined) return yield* warn(durabilityMismatch(mismatch, durability))
    if (found !== undefined) return yield* begin(found, joining)
    // Compare the names that the nodes report, because one node can have several addresses.
    const isFirst = answers.every((other) => nodeOf(id) < nodeOf(other.id))
    const isNew = answers.every(({ log }) => log === undefined)
    if (isFirst && isNew && silent.length === 0) return yield* foundCloud(options, random, answers)
    yield* warn(isFirst ? waitsToFound(silent) : waitsToJoin(silent))
  })

  const run = Effect.gen(function* () {
    if (isMember(raftNode(), id) && !isLeaving() && raftNode()?.view.leader !== undefined) {
      refusedMs = undefined
      resetWait()
      return yield* pause(pollMs)
    }
    yield* round
    const isEager = raftNode() === undefined && (yield* peers.known).length < meshMax
    const pauseMs = isEager ? eagerPollMs : pollMs
    // Jitter keeps nodes that started together from polling in lockstep.
    yield* Effect.sleep(pauseMs * (0.75 + (yield* Random.next) / 2))
  }).pipe(Effect.forever)

  const isAlone = () => refusedMs !== undefined && refusedMs[1] - refusedMs[0] >= aloneAfterMs
  return { run, peerView: () => peerView, isAlone } satisfies Bootstrap
})

/** Builds the poll request. A leaving node polls too, because it keeps serving for a while. */
const question = (
  { cluster, raftNode, durability, id, isLeaving }: Options,
  isRejoining: boolean
): JoinQuestion => ({
  cluster,
  id,
  durability,
  ...(raftNode()?.isEmpty === false && { log: LogId.make(raftNode()!.log) }),
  ...(isLeaving() ? { leaves: true } : isRejoining && { leaves: false })
})

const membersOf = (raftNode: RaftNode | undefined): ReadonlyArray<string> =>
  raftNode === undefined
    ? []
    : [...raftNode.view.configuration.voters, ...raftNode.view.configuration.learners]

const isMember = (raftNode: RaftNode | undefined, id: string) =>
  raftNode?.hasLeader === true && membersOf(raftNode).includes(id)

const foundCloud = Effect.fnUntraced(function* (
  { begin, cluster, id, votersMax }: Options,
  random: typeof SecureRandom.SecureRandom.Service,
  others: ReadonlyArray<JoinAnswer>
) {
  const logId = LogId.make(yield* random.uuidV4())
  const wanted = votersWanted(others.length + 1, votersMax)
  const ids = others.map((other) => other.id).toSorted()
  const voters = [id, ...ids.slice(0, wanted - 1)]
  yield* begin(logId, founding(withVoters(voters)))
  // Founding a single-node cloud is routine, so it is logged at debug level.
  const log = others.length === 0 ? Effect.logDebug : Effect.logInfo
  yield* log(`this node has founded the cloud "${cluster}"; voters: ${voters.join(", ")}`)
})

/** If the replies name several logs, chooses one that has a leader. */
const logToJoin = (
  answers: ReadonlyArray<JoinAnswer>,
  abandonedLogs: ReadonlySet<LogId>
): LogId | undefined => {
  const eligible = answers.filter(({ log }) => log !== undefined && !abandonedLogs.has(log))
  const held = eligible.filter((answer) => holds(answer, answer.log!))
  const logs = new Set(held.map(({ log }) => log))
  return logs.size === 1 ? held[0]!.log : held.find(({ leader }) => leader !== undefined)?.log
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

const waitsToFound = (silent: ReadonlyArray<string>) =>
  `this node founds the cloud once all known nodes have answered; ${silent.join(", ")} did not`

const waitsToJoin = (silent: ReadonlyArray<string>) =>
  `this node looks for a cloud to join; ${silent.length === 0 ? "no known node has a cloud yet, and the node whose name sorts first will found it" : `${silent.join(", ")} did not answer`}`

const durabilityMismatch = ({ id, durability: theirs }: JoinAnswer, ours: string) =>
  `${nodeOf(id)} keeps its log ${place(theirs)}, and this node ${place(ours)}; give all nodes of a cloud a folder for data, or none`

const place = (durability: string) => (durability === "memory" ? "in memory" : "on disk")

const leaderless = (silent: ReadonlyArray<string>, durability: string) =>
  `no node leads the log now; ${
    silent.length > 0
      ? `${silent.join(", ")} did not answer: start them again`
      : durability === "memory"
        ? "if this lasts, too many voters have lost their in-memory log: restart all nodes to create a new, empty cloud"
        : "if this lasts, too many voters have lost their data folders: restore the folders"
  }`

const founderLost =
  "the node that founded the cloud is gone, and no other node holds data of its log; the cloud is founded anew"

/** The operator has to act, because a node never abandons a log on disk automatically. */
const howToFollow =
  "restart this node to follow it, with another folder if it has one (data): data that only this node holds stays in the old folder"

/** For a node that was unreachable while its cloud was recreated, and still follows the old log. */
const cloudRecreated = ({ id }: JoinAnswer) =>
  `${nodeOf(id)} has another log than this node: the cloud was recreated; ${howToFollow}`

const foreignLog = ({ id }: JoinAnswer) =>
  `${nodeOf(id)} has another log than this node: if it belongs to another cloud, give one of the two another name (cluster); if this node's cloud was recreated, ${howToFollow}`

const toPeerView = (
  answers: ReadonlyArray<JoinAnswer>,
  silent: ReadonlyArray<string>
): PeerView => {
  // Prefer the leader's reply, then the reply of a node that knows the leader.
  const best =
    answers.find(({ wanted }) => wanted !== undefined) ??
    answers.find(({ leader }) => leader !== undefined) ??
    answers.find(({ members }) => members.length > 0)
  return { leader: best?.leader, members: best?.members ?? [], wanted: best?.wanted, silent }
}

/** How long all nodes must keep reporting that they hold no data of the log. */
const certainAfterMs = 3000

/**
 * Detects that no node holds data of the log that this node joined, because the founder died before it
 * replicated anything. Used only with in-memory storage, where a restarted founder has lost the data.
 *
 * Every node must report this twice: once to start the timer, and again in reply to a later request. This
 * rules out stale replies that were in flight while some node still held data.
 */
export class AbandonedLogDetector {
  #log: string | undefined
  #sinceMs = 0

  /** Records a poll result. `log` is this node's log if it is still empty here, and otherwise undefined. */
  isAbandoned(log: string | undefined, poll: PollResult, nowMs: number): boolean {
    const { answers, askedMs, silent } = poll
    const isGone =
      log !== undefined && silent.length === 0 && !answers.some((answer) => holds(answer, log))
    if (!isGone || log !== this.#log) this.#sinceMs = nowMs
    this.#log = isGone ? log : undefined
    return isGone && nowMs - this.#sinceMs >= certainAfterMs && askedMs > this.#sinceMs
  }
}

/**
 * Whether so many voters now have a different log that this node's log can never reach a quorum again. This
 * tells a recreated cloud from an unrelated one: a non-voter with a different log proves nothing.
 * `lastMembers` stands in for the voters on a replica, which has no configuration of its own.
 */
export const majorityMovedOn = (
  { log, view }: Pick<RaftNode, "log" | "view">,
  lastMembers: ReadonlyArray<string>,
  answers: ReadonlyArray<JoinAnswer>
): boolean => {
  const { voters } = view.configuration
  const nodes = (voters.length > 0 ? voters : lastMembers).map(nodeOf)
  const elsewhere = new Set(
    answers.flatMap((other) =>
      other.log === undefined || other.log === log ? [] : [nodeOf(other.id)]
    )
  )
  const staying = nodes.filter((node) => !elsewhere.has(node))
  return nodes.length > 0 && staying.length * 2 <= nodes.length
}
