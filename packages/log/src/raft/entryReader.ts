/**
 * Reads committed entries for `replicatedLog.ts`. A member (a voter or learner) reads its own Raft log. A
 * replica, or a member that has lost its leader, pulls the entries from a random member.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import type * as Random from "effect/Random"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import { coarseSleepWhile } from "@distri/rpc/base/sharedTimer"
import type { Discovery } from "../protocol/LogMember.ts"
import { nodeOf } from "../pure/VoterPolicy.ts"
import {
  Compacted,
  type EntriesError,
  type EntryHandler,
  type LogEntry,
  type LogId,
  LogIndex,
  type ReplicatedLog,
  type SnapshotRef,
  Unavailable
} from "../protocol/ReplicatedLog.ts"
import type { RaftNode } from "./RaftNode.ts"
import type { LogClient, Target } from "./logClient.ts"

/** How often a waiting reader checks that this node still has a leader. */
const leaderCheckInterval = "1 second"
const retryDelay = "200 millis"

export interface ReaderOptions {
  /** This node's member id. */
  readonly id: string
  readonly remote: LogClient
  readonly raftNode: () => RaftNode | undefined
  /** The leader and the members, as the other nodes last reported them. */
  readonly discovery: () => Discovery
  readonly isClosed: () => boolean
  /** Waits until the `RaftNode` exists or the log is closed. */
  readonly started: Effect.Effect<void>
  readonly random: typeof Random.Random.Service
}

/** Waits for the batch of entries starting at `from`, and reads it locally or from a member. */
export const readBatch = (
  options: ReaderOptions,
  from: LogIndex
): Effect.Effect<ReadonlyArray<LogEntry>, EntriesError> =>
  Effect.suspend((): Effect.Effect<ReadonlyArray<LogEntry>, EntriesError> => {
    const { started, isClosed, remote } = options
    if (isClosed()) return Effect.fail(new Unavailable({ reason: "Stopping" }))
    const raftNode = options.raftNode()
    const retry = readBatch(options, from)
    if (raftNode === undefined) return Effect.andThen(started, retry)
    const { isMemberWithLeader, committed } = raftNode
    if (from <= committed.lastIndex)
      return from >= committed.firstIndex
        ? Effect.succeed(committed.read(from))
        : failCompacted(raftNode)
    const target = isMemberWithLeader ? undefined : randomMember(options)
    if (target === undefined) {
      // Waits for the leader's next commit, or until a member may be known.
      const changed = Effect.timeoutOption(
        committed.changed,
        isMemberWithLeader ? leaderCheckInterval : retryDelay
      )
      return Effect.andThen(changed, retry)
    }
    return remote.entries(target, from).pipe(
      Effect.catchTag(["CallFailed", "Unavailable"], () => Effect.as(Effect.sleep(retryDelay), [])),
      // If this node finds a leader during the request, its own log changes, and `retry` reads from there.
      Effect.raceFirst(Effect.as(committed.changed, [])),
      Effect.flatMap((entries) => {
        // Discard the entries if this node has abandoned their log meanwhile (`membership/bootstrap.ts`).
        if (entries.length === 0 || options.raftNode() !== raftNode) return retry
        // These entries bypass the Raft log, so `raftNode.isEmpty` would otherwise miss them.
        raftNode.markHasReplicaData()
        return Effect.succeed(entries)
      })
    )
  })

/** Ends at a compacted entry, and so requests no snapshot. */
export const readRetained = (options: ReaderOptions, from: LogIndex) =>
  Stream.paginate(from, (index) =>
    index < (options.raftNode()?.committed.firstIndex ?? 0)
      ? Effect.succeed([[], Option.none()])
      : Effect.map(readBatch(options, index), (entries) => [
          entries,
          Option.some((index + entries.length) as LogIndex)
        ])
  )

/**
 * Implements `ReplicatedLog.consume`. On the fast path, a listener passes newly committed entries to
 * `onEntries` synchronously. Remote reads, and backlogs that need to yield, go through `readBatch`.
 */
export const consume = (
  options: ReaderOptions
): NonNullable<ReplicatedLog["Service"]["consume"]> => {
  const { isClosed } = options
  return <E>(from: LogIndex, onEntries: EntryHandler<E>) => {
    let next = from
    const deliver = (entries: ReadonlyArray<LogEntry>) => {
      next = (next + entries.length) as LogIndex
      return onEntries(entries)
    }
    /**
     * The effect that `onEntries` may return, which must finish before the next batch. Its entries are not
     * delivered again, so it runs outside the race with `leaderLost`, which could interrupt it.
     */
    let pendingEffect: ReturnType<EntryHandler<E>>
    const runPendingEffect = Effect.suspend(() => {
      const effect = pendingEffect ?? Effect.void
      pendingEffect = undefined
      return effect
    })
    /** The fast path. Completes when `readBatch` or `pendingEffect` has to run. */
    const listen = Effect.callback<void>((resume) => {
      const raftNode = options.raftNode()
      if (raftNode?.isMemberWithLeader !== true) return resume(Effect.void)
      const { committed } = raftNode
      const onCommitted = () => {
        if (next > committed.lastIndex && !isClosed()) return
        // If the log is closed or compacted, `Effect.void` ends the fast path, and `readBatch` then fails.
        const isReadable = next >= committed.firstIndex && !isClosed()
        pendingEffect = isReadable ? deliver(committed.read(next)) : Effect.void
        // Keep listening only if caught up and still a member: a removed node receives no more entries.
        if (
          pendingEffect === undefined &&
          next > committed.lastIndex &&
          raftNode.isMemberWithLeader
        )
          return
        committed.listeners.delete(onCommitted)
        // Yields between the batches of a backlog, so that other fibers run.
        resume(pendingEffect === undefined ? Effect.yieldNow : Effect.void)
      }
      committed.listeners.add(onCommitted)
      onCommitted()
      return Effect.sync(() => committed.listeners.delete(onCommitted))
    })
    /** Completes when this node has no leader, in which case other nodes may have newer entries. */
    const leaderLost = coarseSleepWhile(500, () => options.raftNode()?.isMemberWithLeader === true)
    return Effect.suspend(() => readBatch(options, next)).pipe(
      Effect.flatMap((entries) => deliver(entries) ?? Effect.void),
      Effect.andThen(Effect.raceFirst(listen, leaderLost)),
      Effect.andThen(runPendingEffect),
      Effect.forever
    )
  }
}

/** Like `readBatch`, but never asks another node. */
export const readLocalBatch = (
  options: Pick<ReaderOptions, "started" | "isClosed" | "raftNode">,
  from: LogIndex
): Effect.Effect<ReadonlyArray<LogEntry>, Compacted | Unavailable> =>
  Effect.suspend((): Effect.Effect<ReadonlyArray<LogEntry>, Compacted | Unavailable> => {
    if (options.isClosed()) return Effect.fail(new Unavailable({ reason: "Stopping" }))
    const raftNode = options.raftNode()
    if (raftNode === undefined)
      return Effect.andThen(options.started, readLocalBatch(options, from))
    const { committed } = raftNode
    if (from < committed.firstIndex) return failCompacted(raftNode)
    if (from > committed.lastIndex)
      return Effect.andThen(committed.changed, readLocalBatch(options, from))
    return Effect.succeed(committed.read(from))
  })

/** Picks a member other than this node. Undefined if none is known, or before the `RaftNode` exists. */
export const randomMember = (options: ReaderOptions): Target | undefined => {
  const { discovery, id, random } = options
  const raftNode = options.raftNode()
  const nodes = discovery()
    .members.map(nodeOf)
    .filter((node) => node !== nodeOf(id))
  if (raftNode === undefined || nodes.length === 0) return undefined
  const node = nodes[Math.floor(random.nextDoubleUnsafe() * nodes.length)]!
  return { node, log: raftNode.log as LogId }
}

/**
 * Fails with `Compacted`, which names the snapshot that the reader must restart from. If the log closes
 * before it has a snapshot, fails with `Unavailable`.
 */
const failCompacted = (raftNode: RaftNode): Effect.Effect<never, Compacted | Unavailable> =>
  Effect.flatMap(raftNode.awaitSnapshot, () => {
    const { latestSnapshot, committed } = raftNode
    return Effect.fail(
      latestSnapshot === undefined
        ? new Unavailable({ reason: "Stopping" })
        : new Compacted({
            first: LogIndex.make(committed.firstIndex),
            snapshot: toSnapshotRef(latestSnapshot)
          })
    )
  })

export const toSnapshotRef = ({ bytes, index, reference }: SnapshotMeta): SnapshotRef => ({
  id: reference,
  index: LogIndex.make(index),
  bytes
})
