/**
 * Implements the `ReplicatedLog` contract on `RaftNode`.
 *
 * `makeLocal` serves requests from this node alone; `LogServices` exposes it to other nodes. `make` wraps
 * the local log for this node's database, and forwards the requests that cannot be served locally.
 *
 * A member is a voter or learner.
 */
import type { LogIndex as RaftIndex } from "@distri/raft/LogIndex"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import type { Halt } from "@distri/rpc/base/Halt"
import type { Overloaded } from "@distri/rpc/request/RpcError"
import { nodeOf } from "../pure/VoterPolicy.ts"
import {
  Ambiguous,
  type AppendError,
  entryMaxBytes,
  type LogId,
  type LogIndex,
  type ReplicatedLog,
  type SnapshotRef,
  TooLarge,
  Unavailable
} from "../protocol/ReplicatedLog.ts"
import type { LogStorage } from "../storage/LogStorage.ts"
import type { RaftNode } from "./RaftNode.ts"
import {
  consume,
  randomMember,
  readBatch,
  type ReaderOptions,
  readLocalBatch,
  readRetained,
  toSnapshotRef
} from "./entryReader.ts"
import type { Target } from "./logClient.ts"
import type { Outcome, Proposal } from "./proposals.ts"

type Log = ReplicatedLog["Service"]

/** How long an append waits for a quorum. Like the option `deadline`, this is a duration. */
const defaultDeadline = "10 seconds"

interface Options extends ReaderOptions {
  readonly local: Log
}

/** The log that the database uses: local where possible, otherwise forwarded to the leader or a member. */
export const make = (options: Options): Log => {
  const { local, remote } = options
  return {
    ...local,
    append: append(options),
    appendAll: appendAll(options),
    barrier: barrier(options),
    entries: (from) =>
      Stream.paginate(from, (index) =>
        Effect.map(readBatch(options, index), (entries) => [
          entries,
          Option.some((index + entries.length) as LogIndex)
        ])
      ),
    retained: (from) => readRetained(options, from),
    consume: consume(options),
    snapshots: {
      ...local.snapshots,
      latest: findLatestSnapshot(options),
      // `latest` may have returned the snapshot of another node, so a missing one is read from a member.
      read: (ref, offset = 0) =>
        local.snapshots.read(ref, offset).pipe(
          Stream.catchTag("Unavailable", (error) => {
            const target = randomMember(options)
            return error.reason === "SnapshotGone" && target !== undefined
              ? remote.readSnapshot(target, ref, offset, /* member */ undefined)
              : Stream.fail(error)
          })
        )
    }
  }
}

/**
 * The leader according to Raft or, failing that, to the other nodes' reports (`discovery`). Undefined if the
 * leader is unknown or is this node.
 */
const remoteLeader = (options: Options): Target | undefined => {
  const { discovery, id } = options
  const raftNode = options.raftNode()
  if (raftNode === undefined) return undefined
  const raftLeader = raftNode.isMemberWithLeader ? raftNode.view.leader : undefined
  const node = raftLeader === undefined ? discovery().leader : nodeOf(raftLeader)
  return node === undefined || node === nodeOf(id)
    ? undefined
    : { node, log: raftNode.log as LogId }
}

const append =
  (options: Options): Log["append"] =>
  (data, { deadline = defaultDeadline, id }) =>
    Effect.suspend(() => {
      const { isClosed, local } = options
      const raftNode = options.raftNode()
      // If the log is closed or the entry is too large, the local log rejects the append.
      const isLocal = raftNode?.isLeader === true || isClosed() || data.length > entryMaxBytes
      if (isLocal) return local.append(data, { id, deadline })
      const target = remoteLeader(options)
      if (raftNode === undefined || target === undefined)
        return Effect.fail(
          new Unavailable({ reason: raftNode === undefined ? "Joining" : "NoLeader" })
        )
      // A hung leader never replies, so stop waiting when the leader changes.
      return Effect.raceFirst(
        options.remote.append(target, data, { id, deadline }),
        Effect.flatMap(raftNode.leaderChanged, () => Effect.fail(new Ambiguous({ id })))
      )
    })

/** A follower forwards them in one request, because each request costs the leader more than its entry (RL22). */
const appendAll =
  (options: Options): NonNullable<Log["appendAll"]> =>
  (entries, deadline) => {
    const raftNode = options.raftNode()
    if (raftNode === undefined || raftNode.isLeader || options.isClosed())
      return options.local.appendAll?.(entries, deadline)
    const target = remoteLeader(options)
    const bytes = entries.reduce((sum, { data }) => sum + data.length, 0)
    if (target === undefined || entries.length === 1 || bytes > entryMaxBytes) return undefined
    return Effect.raceFirst(
      options.remote.appendAll(target, entries, deadline),
      Effect.map(raftNode.leaderChanged, () => entries.map(({ id }) => new Ambiguous({ id })))
    )
  }

const barrier = (options: Options): Log["barrier"] =>
  Effect.suspend(() => {
    const { isClosed, local, remote } = options
    const raftNode = options.raftNode()
    if (raftNode === undefined || raftNode.isMemberWithLeader || isClosed()) return local.barrier
    const target = remoteLeader(options) ?? randomMember(options)
    const noLeader = Effect.fail(new Unavailable({ reason: "NoLeader" }))
    return target === undefined
      ? noLeader
      : Effect.raceFirst(remote.barrier(target), Effect.andThen(raftNode.leaderChanged, noLeader))
  })

/** The newest snapshot. A replica, or a member without a leader, also asks a random member. */
const findLatestSnapshot = (options: Options): Log["snapshots"]["latest"] =>
  Effect.flatMap(options.local.snapshots.latest, (localRef) => {
    const raftNode = options.raftNode()
    const target = randomMember(options)
    if (raftNode === undefined || raftNode.isMemberWithLeader || target === undefined)
      return Effect.succeed(localRef)
    return Effect.flatMap(options.remote.latestSnapshot(target), (remoteRef) => {
      // If this node has meanwhile left that log, the reply no longer applies.
      if (options.raftNode() !== raftNode)
        return Effect.fail(new Unavailable({ reason: "NoLeader" }))
      // The database may load this snapshot, so this node may now hold data of this log.
      if (Option.isSome(remoteRef)) raftNode.markHasReplicaData()
      return Effect.succeed(newerSnapshot(localRef, remoteRef))
    })
  })

const newerSnapshot = (
  localRef: Option.Option<SnapshotRef>,
  remoteRef: Option.Option<SnapshotRef>
): Option.Option<SnapshotRef> => {
  if (Option.isNone(localRef)) return remoteRef
  return Option.isSome(remoteRef) && remoteRef.value.index > localRef.value.index
    ? remoteRef
    : localRef
}

interface LocalOptions {
  readonly info: Log["info"]
  /** Undefined while this node is joining. */
  readonly raftNode: () => RaftNode | undefined
  readonly nowMs: () => number
  readonly storage: LogStorage["Service"]
  readonly isClosed: () => boolean
  /** Waits until the `RaftNode` exists or the log is closed. */
  readonly started: Effect.Effect<void>
  /** Stops this node if the given effect dies. */
  readonly guard: Halt["Service"]["guard"]
  /** Signalled when another node needs a snapshot that is not written yet. */
  readonly snapshotNeeded: Latch.Latch
  /** Signalled when the log needs a compaction to take more entries. */
  readonly compactionNeeded: Latch.Latch
}

/**
 * The log without forwarding. It serves appends while this node is the leader, barriers while this node is
 * a member with a leader, and the entries that it retains.
 */
export const makeLocal = (options: LocalOptions): Log => {
  const { compactionNeeded, guard, info, isClosed, nowMs, storage, snapshotNeeded } = options

  const withNode = <A, E>(use: (raftNode: RaftNode) => Effect.Effect<A, E>) =>
    Effect.suspend((): Effect.Effect<A, E | Unavailable> => {
      if (isClosed()) return Effect.fail(new Unavailable({ reason: "Stopping" }))
      const raftNode = options.raftNode()
      return raftNode === undefined
        ? Effect.fail(new Unavailable({ reason: "Joining" }))
        : use(raftNode)
    })

  return {
    info,
    identity: withNode(({ log }) => Effect.succeed(log as LogId)),
    identityNow: () => (isClosed() ? undefined : (options.raftNode()?.log as LogId | undefined)),
    append: (data, { deadline = defaultDeadline, id }) =>
      data.length > entryMaxBytes
        ? Effect.fail(new TooLarge({ bytes: data.length, maxBytes: entryMaxBytes }))
        : withNode((raftNode) =>
            propose(raftNode, data, id, nowMs() + Duration.toMillis(deadline))
          ).pipe(
            Effect.tapErrorTag("Overloaded", () =>
              // Compact only a full log. With too many pending appends, compaction would only add load.
              options.raftNode()?.isFull === true ? compactionNeeded.release : Effect.void
            )
          ),
    appendAll: (entries, deadline) => {
      const raftNode = isClosed() ? undefined : options.raftNode()
      if (raftNode?.isLeader !== true) return undefined
      const appended = proposeAll(raftNode, entries, nowMs() + Duration.toMillis(deadline))
      return Effect.tap(appended, (outcomes) =>
        raftNode.isFull && outcomes.some(isOverloaded) ? compactionNeeded.release : Effect.void
      )
    },
    barrier: withNode(localBarrier),
    entries: (from) =>
      Stream.paginate(from, (index) =>
        Effect.map(readLocalBatch(options, index), (entries) => [
          entries,
          Option.some((index + entries.length) as LogIndex)
        ])
      ),
    isFollower: () => options.raftNode()?.isLeader !== true,
    tail: () => options.raftNode()?.tail(),
    hurry: () => options.raftNode()?.requestCommitIndex(),
    cache: storage.cache,
    snapshots: {
      latest: withNode(latestSnapshot),
      read: ({ id }, offset) =>
        Stream.unwrap(Effect.map(withNode(failIfAside), () => storage.snapshots.read(id, offset))),
      write: (index, data) =>
        withNode((raftNode) => guard(writeSnapshot(raftNode, storage, index, data)))
    },
    trim: (through) => withNode((raftNode) => trim(raftNode, through)),
    forget: (through) => options.raftNode()?.compactInMemory(through),
    wanted: snapshotNeeded.await,
    full: compactionNeeded.await,
    members: Stream.unfold(true, (isFirst) =>
      withNode((raftNode) =>
        Effect.map(
          isFirst ? Effect.void : raftNode.committed.changed,
          () => [membership(raftNode), false] as const
        )
      )
    ),
    leads: Effect.sync(() => options.raftNode()?.isLeader ?? false),
    elected: Effect.suspend(() => elected(options.raftNode()))
  }
}

/** The snapshots of a node that is set aside may hold its damage. */
const failAside = Effect.fail(new Unavailable({ reason: "SnapshotGone" }))
const failIfAside = ({ isAside }: RaftNode) => (isAside ? failAside : Effect.void)

/** If entries were compacted in memory only, first waits until their snapshot is written. */
const latestSnapshot = (raftNode: RaftNode) =>
  raftNode.isAside
    ? failAside
    : Effect.map(raftNode.awaitSnapshot, () =>
        Option.map(Option.fromUndefinedOr(raftNode.latestSnapshot), toSnapshotRef)
      )

const propose = (raftNode: RaftNode, data: Uint8Array, id: string, deadlineMs: number) =>
  Effect.callback<LogIndex, Overloaded | Unavailable | Ambiguous>((resume) => {
    const proposal: { -readonly [K in keyof Proposal]: Proposal[K] } = {
      id,
      data,
      deadlineMs,
      reply: (outcome) =>
        resume(
          typeof outcome === "number" ? Effect.succeed(outcome as LogIndex) : Effect.fail(outcome)
        )
    }
    const error = raftNode.propose(proposal)
    if (error !== undefined) return resume(Effect.fail(error))
    // `raftNode` has only queued the proposal. Copy the data: the caller of `append` may reuse its buffer.
    proposal.data = new Uint8Array(data)
    return Effect.sync(() => {
      proposal.reply = undefined
    })
  })

const isOverloaded = (outcome: Outcome | TooLarge) =>
  typeof outcome !== "number" && outcome._tag === "Overloaded"

/** Unlike `propose`, does not copy the data: the caller of `appendAll` hands over its buffers. */
const proposeAll = (
  raftNode: RaftNode,
  entries: ReadonlyArray<{ readonly id: string; readonly data: Uint8Array }>,
  deadlineMs: number
) =>
  Effect.callback<ReadonlyArray<LogIndex | AppendError>>((resume) => {
    const outcomes: Array<LogIndex | AppendError> = []
    let remaining = entries.length
    const recordOutcome = (position: number, outcome: Outcome | TooLarge) => {
      outcomes[position] = outcome as LogIndex | AppendError
      remaining -= 1
      if (remaining === 0) resume(Effect.succeed(outcomes))
    }
    const proposals: Array<Proposal> = []
    for (const [position, { data, id }] of entries.entries())
      if (data.length > entryMaxBytes)
        recordOutcome(position, new TooLarge({ bytes: data.length, maxBytes: entryMaxBytes }))
      else
        proposals.push({
          id,
          data,
          deadlineMs,
          reply: (outcome) => recordOutcome(position, outcome)
        })
    for (const [proposalPosition, error] of raftNode.proposeAll(proposals).entries())
      if (error !== undefined) proposals[proposalPosition]!.reply?.(error)
    return Effect.sync(() => {
      for (const proposal of proposals) proposal.reply = undefined
    })
  })

const localBarrier = (raftNode: RaftNode) =>
  Effect.callback<LogIndex, Unavailable>((resume) => {
    const cancel = raftNode.barrier((outcome) =>
      resume(
        typeof outcome === "number" ? Effect.succeed(outcome as LogIndex) : Effect.fail(outcome)
      )
    )
    return Effect.sync(cancel)
  })

const trim = (raftNode: RaftNode, through: LogIndex): Effect.Effect<void> => {
  const { latestSnapshot: latest } = raftNode
  if (latest === undefined) return Effect.void
  return compact(raftNode, latest, Math.min(through, latest.index) + 1)
}

const elected = (raftNode: RaftNode | undefined) =>
  raftNode?.isLeader === false ? raftNode.leaderChanged : Effect.void

const membership = ({ view: { configuration, leader } }: RaftNode) => ({
  voters: configuration.voters.map(nodeOf),
  learners: configuration.learners.map(nodeOf),
  leader: leader === undefined ? undefined : nodeOf(leader)
})

const writeSnapshot = Effect.fnUntraced(function* (
  raftNode: RaftNode,
  storage: LogStorage["Service"],
  index: LogIndex,
  data: Stream.Stream<Uint8Array>
) {
  const existing = raftNode.latestSnapshot
  if (existing !== undefined && existing.index >= index) return toSnapshotRef(existing)
  const { configurations, committed, snapshots, view } = raftNode
  // A replica's database pulls entries from other nodes, so it can be ahead of the local log.
  if (index > committed.lastIndex) return yield* new Unavailable({ reason: "NotWriter" })
  // Compaction continues during the write, and may discard this entry.
  const [term, configuration] = [view.log.term(index), configurations.at(index)]
  const time = view.log.entry(index)?.time ?? view.log.snapshot.time
  if (term === undefined || configuration === undefined)
    return existing === undefined
      ? yield* new Unavailable({ reason: "Joining" })
      : toSnapshotRef(existing)
  const write = yield* Effect.acquireRelease(
    Effect.sync(() => snapshots.beginWrite(index)),
    (begun) => Effect.sync(() => snapshots.endWrite(begun))
  )
  const counted = Stream.tap(data, ({ length }) => Effect.sync(() => (write.bytes += length)))
  const stored = yield* storage.snapshots.write(`${index}-${storage.incarnation}`, counted).pipe(
    Effect.catchTag(["Corrupt", "StorageFailed"], Effect.die),
    Effect.tapError(({ reason }) =>
      Effect.sync(() => reason === "StorageFull" && raftNode.disk.recordNoRoom())
    )
  )
  // Another snapshot may have been recorded during the write.
  const latest = raftNode.latestSnapshot
  if (latest !== undefined && latest.index >= index) return toSnapshotRef(latest)
  const meta: SnapshotMeta = { index, term, time, configuration, ...stored }
  // Records the snapshot. The disk keeps the entries after it, and all that memory has.
  yield* compact(raftNode, meta, Math.min(view.log.firstIndex, index + 1))
  return toSnapshotRef(meta)
}, Effect.scoped)

/**
 * Makes `snapshot` the latest and compacts the entries before `keepFrom`: in storage, then in memory. Does
 * nothing if the storage has a newer snapshot.
 */
const compact = (
  raftNode: RaftNode,
  snapshot: SnapshotMeta,
  keepFrom: RaftIndex
): Effect.Effect<void> =>
  Effect.suspend(() => {
    const isRecorded = snapshot === raftNode.latestSnapshot
    if (isRecorded && keepFrom <= raftNode.view.log.firstIndex) return Effect.void
    return Effect.map(Effect.orDie(raftNode.disk.compact(snapshot, keepFrom)), (isNewest) => {
      if (isNewest) raftNode.recordSnapshot(snapshot, keepFrom)
    })
  })
