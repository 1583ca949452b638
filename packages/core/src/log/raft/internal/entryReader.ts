/**
 * Reads committed entries for `replicatedLog.ts`. A member (a voter or learner) reads its own Raft log. A
 * replica, or a member that has lost its leader, pulls the entries from a random member.
 */
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import * as Effect from "effect/Effect"
import type * as Random from "effect/Random"
import type { Discovery } from "../../membership/bootstrap.ts"
import { nodeOf } from "../../membership/pure/VoterPolicy.ts"
import {
  Compacted,
  type EntriesError,
  type LogEntry,
  type LogId,
  LogIndex,
  type ReplicatedLog,
  type SnapshotRef,
  type EntryHandler,
  Unavailable
} from "../../ReplicatedLog.ts"
import type { RaftNode } from "../RaftNode.ts"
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
    const { started, raftNode, isClosed, remote } = options
    if (isClosed()) return Effect.fail(new Unavailable({ reason: "Stopping" }))
    const current = raftNode()
    const retry = readBatch(options, from)
    if (current === undefined) return Effect.andThen(started, retry)
    const { hasLeader, committed } = current
    if (from <= committed.lastIndex)
      return from >= committed.firstIndex
        ? Effect.succeed(committed.read(from))
        : failCompacted(current)
    // `hasLeader` is true only for a member, so a replica pulls from a member.
    const target = hasLeader ? undefined : randomMember(options)
    if (target === undefined) {
      const changed = Effect.timeoutOption(
        committed.changed,
        hasLeader ? leaderCheckInterval : retryDelay
      )
      return Effect.andThen(changed, retry)
    }
    return remote.entries(target, from).pipe(
      Effect.catchTag(["CallFailed", "Unavailable"], () => Effect.as(Effect.sleep(retryDelay), [])),
      // This node may become a member during the request.
      Effect.raceFirst(Effect.as(committed.changed, [])),
      Effect.flatMap((entries) => {
        // Discard the entries if this node has abandoned their log meanwhile (`membership/bootstrap.ts`).
        if (entries.length === 0 || raftNode() !== current) return retry
        current.markHasReplicaData()
        return Effect.succeed(entries)
      })
    )
  })

/**
 * Implements `ReplicatedLog.consume`. On the fast path, a listener passes newly committed entries to
 * `onEntries` synchronously. Remote reads, and backlogs that need to yield, go through `readBatch`.
 */
export const consume = (
  options: ReaderOptions
): NonNullable<ReplicatedLog["Service"]["consume"]> => {
  const { raftNode, isClosed } = options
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
    let pending: ReturnType<EntryHandler<E>>
    const runPending = Effect.suspend(() => {
      const effect = pending ?? Effect.void
      pending = undefined
      return effect
    })
    /** The fast path. Completes when `readBatch` or a `pending` effect has to run. */
    const listen = Effect.callback<void>((resume) => {
      const current = raftNode()
      if (current?.hasLeader !== true) return resume(Effect.void)
      const { committed } = current
      const onCommitted = () => {
        if (next > committed.lastIndex && !isClosed()) return
        const isLocal = next >= committed.firstIndex && !isClosed()
        pending = isLocal ? deliver(committed.read(next)) : Effect.void
        // Keep listening only if caught up and still a member: a removed node receives no more entries.
        if (pending === undefined && next > committed.lastIndex && current.hasLeader) return
        committed.listeners.delete(onCommitted)
        resume(pending === undefined ? Effect.yieldNow : Effect.void)
      }
      committed.listeners.add(onCommitted)
      onCommitted()
      return Effect.sync(() => committed.listeners.delete(onCommitted))
    })
    /** Completes when this node has no leader, in which case other nodes may have newer entries. */
    const leaderLost = Effect.sync(() => raftNode()?.hasLeader !== true).pipe(
      Effect.delay(leaderCheckInterval),
      Effect.repeat({ until: (isLost) => isLost }),
      Effect.asVoid
    )
    return Effect.suspend(() => readBatch(options, next)).pipe(
      Effect.flatMap((entries) => deliver(entries) ?? Effect.void),
      Effect.andThen(Effect.raceFirst(listen, leaderLost)),
      Effect.andThen(runPending),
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

/** Picks a member other than this node. */
export const randomMember = ({
  raftNode,
  discovery,
  id,
  random
}: ReaderOptions): Target | undefined => {
  const current = raftNode()
  const nodes = discovery()
    .members.map(nodeOf)
    .filter((node) => node !== nodeOf(id))
  if (current === undefined || nodes.length === 0) return undefined
  const node = nodes[Math.floor(random.nextDoubleUnsafe() * nodes.length)]!
  return { node, log: current.log as LogId }
}

/** Fails with `Compacted`, which names the snapshot that the reader must restart from. */
const failCompacted = (raftNode: RaftNode): Effect.Effect<never, Compacted | Unavailable> =>
  Effect.flatMap(raftNode.awaitSnapshot, () => {
    const { latestSnapshot, committed } = raftNode
    return Effect.fail(
      latestSnapshot === undefined
        ? new Unavailable({ reason: "Stopping" })
        : new Compacted({
            first: LogIndex.make(committed.firstIndex),
            snapshot: toRef(latestSnapshot)
          })
    )
  })

export const toRef = ({ bytes, index, reference }: SnapshotMeta): SnapshotRef => ({
  id: reference,
  index: LogIndex.make(index),
  bytes
})
