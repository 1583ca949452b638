/**
 * Builds `ReplicatedLog` and `LogMember` on Raft: an entry is committed when a majority of voters has it.
 *
 * ```
 *    append, barrier, entries                      messages of other nodes
 *          │                                                │
 *          ▼                                                ▼
 *     ┌──────────────── RaftNode: owns the Raft state ────────────────┐
 *     ▼                  ▼                     ▼                      ▼
 *   GroupCommit       PeerSenders       CommittedEntries      Proposals, ReadIndex
 *   writes to disk    sends messages    wakes readers         reply to callers
 * ```
 *
 * Every node runs this layer. The leader replicates to the members (voters and learners). All other nodes
 * are replicas: they pull entries from a member and do not count towards a quorum. A node forwards the
 * requests that it cannot serve locally. A peer, in this file, is another node of the cloud.
 *
 * **Gotchas**
 *
 * - An append is sent to the leader once. If its outcome is unknown, it fails with `Ambiguous`.
 * - A violated Raft invariant or a disk failure stops the node through `Halt`.
 */
import type { IncarnationId } from "@distri/raft/IncarnationId"
import { isOnlyVoter } from "@distri/raft/membership/Configuration"
import type { Snap } from "@distri/raft/Message"
import type { RaftConfig } from "@distri/raft/RaftConfig"
import type { Restored } from "@distri/raft/Restored"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import * as Deferred from "effect/Deferred"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Scheduler from "effect/Scheduler"
import * as Scope from "effect/Scope"
import { Halt } from "@distri/rpc/base/Halt"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import { Uptime } from "@distri/rpc/base/Uptime"
import { withDefaults } from "@distri/rpc/base/withDefaults"
import * as LeaderChanges from "./protocol/LeaderChanges.ts"
import { LogMember } from "./protocol/LogMember.ts"
import { Autopilot } from "./membership/autopilot.ts"
import * as Bootstrap from "./membership/bootstrap.ts"
import { HealthMonitor } from "./membership/healthMonitor.ts"
import {
  type InitialState,
  initialStateIdOf,
  replaces,
  replacedError
} from "./membership/initialState.ts"
import * as Member from "./membership/logMember.ts"
import * as NonVoter from "./membership/pure/NonVoter.ts"
import * as VoterPolicy from "./pure/VoterPolicy.ts"
import { nodeOf } from "./pure/VoterPolicy.ts"
import { clockWarnings } from "./raft/clockWarnings.ts"
import * as LogClient from "./raft/logClient.ts"
import { isOutsideQuorum, PeerSenders } from "./raft/peerSenders.ts"
import * as Log from "./raft/replicatedLog.ts"
import * as SnapshotTransfer from "./raft/snapshotTransfer.ts"
import { LogClock } from "./raft/pure/LogClock.ts"
import { staleFolderError } from "./raft/pure/staleFolder.ts"
import { RaftNode } from "./raft/RaftNode.ts"
import { RaftTransport } from "./protocol/RaftTransport.ts"
import { type ClusterId, LogId, LogIndex, ReplicatedLog } from "./protocol/ReplicatedLog.ts"
import { LogStorage } from "./storage/LogStorage.ts"

/** @category configuration */
export interface Options {
  /** The name of the cloud. */
  readonly cluster: ClusterId
  /** The name of this node. */
  readonly node: string
  /** If false, this node stays a replica, and never bootstraps a log. Default true. */
  readonly voter?: boolean | undefined
  /**
   * The memory limit for committed entries, counting 64 bytes of overhead each. Default 64 MiB. A node that
   * needs entries no longer in memory gets a snapshot. At the limit, the leader rejects appends until the log
   * is compacted. While the entries are kept for a node that catches up, it slows its writers before that.
   */
  readonly retainedMaxBytes?: number | undefined
  /**
   * Raft's unit of time. The leader sends a heartbeat every 3 ticks, and an election starts after 10 to 20
   * ticks without one. Default 100 ms; do not go below 50. A shorter tick speeds up failover, but brief
   * process pauses then cause elections.
   */
  readonly tick?: Duration.Input | undefined
  /** Limits for choosing voters. Each field documents its default. */
  readonly membership?: Partial<VoterPolicy.Limits> | undefined
  /**
   * The state to restore from a backup. The node bootstraps a log from it, and joins only a log that began
   * with it. Default: the node bootstraps an empty log, or joins any.
   */
  readonly initial?: InitialState | undefined
  /** @internal Runs before this node bootstraps an empty log. A defect stops the node. */
  readonly beforeEmptyStart?: Effect.Effect<void> | undefined
  /** @internal Overrides of the Raft configuration, for tests. */
  readonly raft?: Partial<RaftConfig> | undefined
}

/**
 * Takes part in the log of the cloud for as long as the scope is open.
 *
 * @category layers
 */
export const layer = (
  options: Options
): Layer.Layer<
  ReplicatedLog | LogMember,
  never,
  LogStorage | RaftTransport | Halt | SecureRandom.SecureRandom
> => Layer.effectContext(make(options))

const mebibyte = 1024 * 1024
/**
 * Heartbeats are most of an idle cloud's work. They can be rare, because followers detect a crashed leader
 * from failed sends (`raft/leaderMonitor.ts`).
 */
const heartbeatTicks = 3

const make = Effect.fnUntraced(function* (options: Options) {
  const { cluster, node, voter } = options
  const storage = yield* LogStorage
  if (voter === false) yield* refuseMemberFolder(storage)
  const transport = yield* RaftTransport
  const { guard } = yield* Halt
  const clock = yield* Clock.Clock
  const random = yield* Random.Random
  const nowMs = () => monotonicMsOf(clock)
  const limits = withDefaults(VoterPolicy.defaultLimits, options.membership)
  /** The Raft member id. The incarnation is a random id, which is new whenever the storage starts empty. */
  const id = `${node}/${storage.incarnation}`
  const state: MemberState = {
    raftNode: undefined,
    isClosed: false,
    isLeaving: false,
    started: yield* Deferred.make<void>()
  }
  /** Calls the log of another node. `local`, below, serves the same requests on this node. */
  const remote = LogClient.make(transport, cluster)
  const shared = {
    cluster,
    durability: storage.durability,
    voter,
    raftNode: () => state.raftNode,
    id,
    started: Effect.suspend(() => Deferred.await(state.started)),
    isClosed: () => state.isClosed,
    nowMs,
    transport
  }

  const [snapshotNeeded, compactionNeeded] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
  const { abandon, leaderChanges, start } = yield* makeLifecycle({
    id,
    state,
    remote,
    nowMs,
    retainedMaxBytes: options.retainedMaxBytes ?? 64 * mebibyte,
    tickMs: Duration.toMillis(options.tick ?? "100 millis"),
    raft: { heartbeatTicks, ...options.raft },
    onSnapshotNeeded: () => signal(snapshotNeeded),
    onFull: () => signal(compactionNeeded)
  })
  const bootstrap = yield* Bootstrap.make({
    ...shared,
    votersMax: limits.votersMax,
    initial: options.initial,
    beforeEmptyStart: options.beforeEmptyStart,
    isLeaving: () => state.isLeaving,
    initialize: (logId, restored) =>
      Effect.andThen(Effect.orDie(storage.begin(logId, restored)), start(logId, restored)),
    abandon
  })
  const { cloudDurability, discovery, isIsolated } = bootstrap
  const autopilot = new Autopilot(shared.raftNode, nowMs, limits)
  yield* Effect.addFinalizer(() => close(state))

  const info = { engine: "RaftLog", cluster, durability: storage.durability }
  const local = Log.makeLocal({ ...shared, info, storage, guard, snapshotNeeded, compactionNeeded })
  const log = Log.make({ ...shared, discovery, local, remote, random })
  const setLeaving = (isLeaving: boolean) => void (state.isLeaving = isLeaving)
  const membership = { ...shared, discovery, autopilot, isIsolated, setLeaving, local }
  const health = new HealthMonitor(membership)
  const member = { ...Member.make({ ...membership, health, cloudDurability }), leaderChanges }

  // `begun` is the log that the storage recovered. Without one, `bootstrap.run` creates or joins a log.
  if (storage.begun !== undefined) yield* start(storage.begun.log, storage.begun.restored)
  // Raft now holds the recovered entries. A second reference would keep compaction from freeing them.
  storage.releaseEntries?.()
  for (const { run } of [bootstrap, autopilot, health]) yield* Effect.forkScoped(guard(run))
  return Context.make(ReplicatedLog, log).pipe(Context.add(LogMember, member))
})

const refuseMemberFolder = ({ begun }: LogStorage["Service"]): Effect.Effect<void> =>
  begun !== undefined && NonVoter.hasBeenMember(begun.restored)
    ? Effect.die(new Error(NonVoter.memberFolderIssue))
    : Effect.void

const close = (state: MemberState) =>
  Effect.suspend(() => {
    state.isClosed = true
    state.raftNode?.close("Stopping")
    return Deferred.succeed(state.started, undefined)
  })

/** Mutable state that the components of the log share. */
export interface MemberState {
  raftNode: RaftNode | undefined
  isClosed: boolean
  isLeaving: boolean
  /** Completes when `raftNode` is set or the log is closed. `abandon` replaces it. */
  started: Deferred.Deferred<void>
}

interface LifecycleOptions {
  readonly id: IncarnationId
  readonly state: MemberState
  readonly remote: LogClient.LogClient
  readonly nowMs: () => number
  readonly retainedMaxBytes: number
  readonly tickMs: number
  readonly raft: Partial<RaftConfig>
  /** Called when another node or a local reader needs compacted entries that no snapshot covers yet. */
  readonly onSnapshotNeeded: () => void
  /** Called when this follower drops incoming entries because its log needs compaction. */
  readonly onFull: () => void
}

/**
 * `start` creates `state.raftNode`, and runs it until the scope closes. `abandon` stops it again:
 * `membership/bootstrap.ts` calls it if the node that created the log died before it replicated anything.
 * Exported for tests.
 */
export const makeLifecycle = Effect.fnUntraced(function* (options: LifecycleOptions) {
  const { id, state, remote, ...config } = options
  const storage = yield* LogStorage
  const halt = yield* Halt
  const scope = yield* Effect.scope
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  const platform = yield* makePlatform(config.nowMs)
  const transport = yield* RaftTransport
  const { changes: leaderChanges, record: onLeaderEvent } = yield* LeaderChanges.make
  /** Owns the fibers of the current `RaftNode`. */
  let nodeScope = yield* Scope.fork(scope)

  const start = Effect.fnUntraced(function* (logId: LogId, restored: Restored) {
    nodeScope = yield* Scope.fork(scope)
    const forkInNode = (effect: Effect.Effect<unknown>) =>
      void fork(Effect.forkIn(effect, nodeScope))
    const senders = new PeerSenders({
      transport,
      log: logId,
      nowMs: config.nowMs,
      isOutsideQuorum: (peer) => isOutsideQuorum(raftNode.view, peer),
      onUnreachable: (peer) => raftNode.reportUnreachable(peer),
      fork: forkInNode
    })
    const makeReceiver = SnapshotTransfer.makeReceiver({
      storage,
      restored: restored.snapshot,
      halt,
      fetch: fetchOffered(remote, logId, id),
      onComplete: (message) => raftNode.enqueue({ _tag: "Received", message })
    })
    const checkOrFetchSnapshot = yield* Scope.provide(makeReceiver, nodeScope)
    const otherClocksMs = () => clocksOfOtherVoters(raftNode, transport)
    const raftNode: RaftNode = new RaftNode({
      ...config,
      id,
      log: logId,
      restored,
      storage,
      senders,
      checkOrFetchSnapshot,
      onLeaderEvent,
      fork: forkInNode,
      defer: platform.defer,
      random: platform.random,
      clock: new LogClock({ ...platform, otherClocksMs, restoredMs: lastLogTime(restored) })
    })
    state.raftNode = raftNode
    const loops = [raftNode.run, Effect.orDie(raftNode.disk.run), tickLoop(raftNode, config.tickMs)]
    yield* Effect.forEach(loops, (loop) => Effect.forkIn(halt.guard(loop), nodeScope))
    const isFoundingVoter = isVoterOfNewLog(raftNode, restored)
    const startup = Effect.gen(function* () {
      if (!isFoundingVoter) yield* checkDataFolder(raftNode, transport, remote, config.tickMs)
      // If the log is new, or this node is its sole voter, there is no leader to wait for.
      if (isFoundingVoter || isOnlyVoter(restored.snapshot.configuration, id))
        yield* campaignNow(raftNode)
    })
    yield* Effect.forkIn(halt.guard(startup), nodeScope)
    yield* Deferred.succeed(state.started, undefined)
  })

  /** Resets this node to its state before it joined. Returns false instead if it holds log data. */
  const abandon = Effect.suspend(() => {
    const { raftNode } = state
    if (raftNode === undefined || !raftNode.isEmpty) return Effect.succeed(false)
    state.raftNode = undefined
    state.started = Deferred.makeUnsafe()
    raftNode.close("NoLeader")
    return Effect.as(Scope.close(nodeScope, Exit.void), true)
  })

  return { start, abandon, leaderChanges }
})

/** The request names this `member`, so that the leader sees its progress. */
const fetchOffered =
  (remote: LogClient.LogClient, log: LogId, member: IncarnationId) =>
  ({ from, snapshot: { bytes, index, reference } }: Snap) => {
    const snapshot = { id: reference, index: LogIndex.make(index), bytes }
    return remote.readSnapshot({ node: nodeOf(from), log }, snapshot, /* offset */ 0, member)
  }

/** Wraps the clock, scheduler and random services in plain functions, because `RaftNode` is synchronous. */
const makePlatform = Effect.fnUntraced(function* (nowMs: () => number) {
  const clock = yield* Clock.Clock
  const random = yield* Random.Random
  const dispatcher = (yield* Scheduler.Scheduler).makeDispatcher()
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  const uptimeMs = yield* Uptime
  return {
    defer: (task: () => void) => dispatcher.scheduleTask(task, 0),
    random: () => random.nextDoubleUnsafe(),
    nowMs,
    wallMs: () => clock.currentTimeMillisUnsafe(),
    // The difference grows while the machine is suspended: uptime advances, Linux's monotonic clock does not.
    suspendedMs: () => (uptimeMs === undefined ? 0 : uptimeMs() - nowMs()),
    ...clockWarnings((message) => void fork(Effect.logWarning(message)))
  }
})

const lastLogTime = ({ entries, snapshot }: Restored): number =>
  entries.at(-1)?.time ?? snapshot.time

const clocksOfOtherVoters = ({ id, view }: RaftNode, transport: RaftTransport["Service"]) =>
  transport.clockMsOf === undefined
    ? []
    : view.configuration.voters
        .filter((voter) => voter !== id)
        .map((voter) => transport.clockMsOf?.(nodeOf(voter)))

const tickLoop = (raftNode: RaftNode, tickMs: number) =>
  Effect.flatMap(Effect.sleep(tickMs), () => {
    raftNode.tick()
    return raftNode.rest()
  }).pipe(Effect.forever({ disableYield: true }))

/** Whether the log was just bootstrapped and has had no election yet, and this node is a voter in it. */
const isVoterOfNewLog = (raftNode: RaftNode, { entries, hardState, snapshot }: Restored) => {
  // A new, empty log has only its initial snapshot, at index 1. A log that was restored from a backup starts
  // at a later index, so it counts as new while it is in term 1, which lasts until its first election.
  const isNewLog =
    initialStateIdOf(raftNode.log) === undefined
      ? snapshot.index === 1 && entries.length === 0
      : hardState.term === 1
  return isNewLog && snapshot.configuration.voters.includes(raftNode.id)
}

/** Campaigns without waiting for the election timeout. Repeats for a second, while other voters start. */
const campaignNow = (raftNode: RaftNode) =>
  Effect.suspend(() => {
    if (!raftNode.isMemberWithLeader) raftNode.enqueue({ _tag: "CampaignRequested" })
    return Effect.sleep("200 millis")
  }).pipe(Effect.repeat({ times: 5 }))

/** Half the shortest election timeout, so that the check finishes before this node elects itself. */
const folderCheckTicks = 5

/**
 * Stops this node if its data folder is stale and would cause a split brain: either the cloud has since been
 * restored from a backup, or the folder lists this node as the sole voter while another leader has more of
 * the same log.
 */
const checkDataFolder = Effect.fnUntraced(function* (
  raftNode: RaftNode,
  { addresses }: RaftTransport["Service"],
  { barrierAt }: LogClient.LogClient,
  tickMs: number
) {
  if (raftNode.isEmpty) return
  /** The commit index that the node at `address` reports, or 0 without a reply. */
  const commitIndexAt = (address: string) =>
    barrierAt(address, LogId.make(raftNode.log)).pipe(
      // That node has another log, `found`. A log that was restored more recently replaces this node's.
      Effect.tapErrorTag("LogRegressed", ({ found }) =>
        replaces(found, raftNode.log) ? Effect.die(replacedError(address)) : Effect.void
      ),
      Effect.timeoutOption(folderCheckTicks * tickMs),
      Effect.map(Option.getOrElse(() => 0)),
      Effect.orElseSucceed(() => 0)
    )
  const commitIndexes = yield* Effect.forEach(yield* addresses, commitIndexAt, {
    concurrency: "unbounded"
  })
  const missingCount = Math.max(0, ...commitIndexes) - raftNode.view.log.lastIndex
  const wouldElectItself =
    !raftNode.isLeader && isOnlyVoter(raftNode.view.configuration, raftNode.id)
  if (missingCount > 0 && wouldElectItself) yield* Effect.die(staleFolderError(missingCount))
})

/** Wakes the fibers that wait now, and leaves the latch closed. */
const signal = (latch: Latch.Latch): void => {
  latch.openUnsafe()
  latch.closeUnsafe()
}
