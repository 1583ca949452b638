/**
 * The contract of the log that orders the database's commands: every node reads the same entries.
 *
 * The log carries opaque bytes and may hold a command twice; `@distri/store` skips the duplicate when it
 * applies the log. Every engine follows the rules RL1-RL16, so the database works with any of them.
 *
 * **Gotchas**
 *
 * If `append` fails with `Ambiguous`, the outcome is unknown. Every other error means that this attempt adds
 * nothing to the log, but an earlier attempt with the same `id` still may (RL9).
 */
import { LogIndex, LogTime } from "@distri/store/value/LogIndex"
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import type { Overloaded } from "@distri/rpc/request/RpcError"
import type { ExternalDocuments } from "./ExternalDocuments.ts"
import { Ambiguous, TooLarge, Unavailable } from "./requestErrors.ts"

export { Ambiguous, LogIndex, LogTime, TooLarge, Unavailable }

/**
 * The name of the cloud that a log belongs to. Entries of two clouds never mix. "Cluster" in an
 * identifier means cloud.
 *
 * @category models
 */
export const ClusterId = Schema.NonEmptyString.pipe(Schema.brand("ClusterId"))
/** @category models */
export type ClusterId = typeof ClusterId.Type

/**
 * Identifies a log's content: logs with the same id hold the same entry at each index. An in-memory log
 * starts empty, so it gets a new id each time it is created.
 *
 * @category models
 */
export const LogId = Schema.NonEmptyString.pipe(Schema.brand("LogId"))
/** @category models */
export type LogId = typeof LogId.Type

/**
 * A committed entry. The engine writes `internal` entries itself; they only advance the database version.
 *
 * @category models
 */
export const LogEntry = Schema.Struct({
  index: LogIndex,
  time: LogTime,
  kind: Schema.Literals(["command", "internal"]),
  data: Schema.Uint8Array
})
/** @category models */
export type LogEntry = typeof LogEntry.Type

/** The size that an entry counts for in buffers and batches: its data plus a fixed overhead. */
export const entryBytes = (data: Uint8Array): number => data.length + 64

/**
 * The limit on an entry's `data`, without the overhead of `entryBytes`: 1 MiB in every engine.
 *
 * @category configuration
 */
export const entryMaxBytes = 1024 * 1024

/**
 * A complete snapshot: the state after the entry at `index`, in `bytes` bytes.
 *
 * @category models
 */
export const SnapshotRef = Schema.Struct({
  id: Schema.NonEmptyString,
  index: LogIndex,
  bytes: Schema.Natural
})
/** @category models */
export type SnapshotRef = typeof SnapshotRef.Type

/**
 * The members of the log, by node name. For reporting only: no decision depends on it.
 *
 * @category models
 */
export interface Membership {
  readonly voters: ReadonlyArray<string>
  readonly learners: ReadonlyArray<string>
  readonly leader: string | undefined
}

/**
 * The entries before `first` have been compacted. `snapshot` covers all of them.
 *
 * @category errors
 */
export class Compacted extends Schema.TaggedError<Compacted>()("Compacted", {
  first: LogIndex,
  snapshot: SnapshotRef
}) {}

/**
 * The log is a different one, or ends before an entry that was already read. The state applied on this node
 * cannot be continued from that log. `expected` and `found` describe the difference, for the message.
 *
 * @category errors
 */
export class LogRegressed extends Schema.TaggedError<LogRegressed>()("LogRegressed", {
  index: LogIndex,
  expected: Schema.String,
  found: Schema.String
}) {
  override get message() {
    return `the log differs from the one followed (expected ${this.expected}, found ${this.found})`
  }
}

/**
 * The log belongs to another cloud. `ours` is the caller's cloud, and `theirs` is the log's.
 *
 * @category errors
 */
export class WrongCluster extends Schema.TaggedError<WrongCluster>()("WrongCluster", {
  ours: ClusterId,
  theirs: ClusterId
}) {}

/**
 * Data failed an integrity check. `what` names the data, and `where` its location.
 *
 * @category errors
 */
export class Corrupt extends Schema.TaggedError<Corrupt>()("Corrupt", {
  what: Schema.String,
  where: Schema.String
}) {
  override get message() {
    return `${this.what} is damaged: ${this.where}`
  }
}

/** @category errors */
export type EntriesError = Compacted | LogRegressed | WrongCluster | Unavailable

/**
 * Processes a batch of entries synchronously. May return an effect that must finish before the next batch.
 *
 * @category models
 */
export type EntryHandler<E> = (
  entries: ReadonlyArray<LogEntry>
) => Effect.Effect<unknown, E> | undefined

/** @category errors */
export type AppendError = Overloaded | TooLarge | Unavailable | Ambiguous

/** With `documents`, the session of the command must belong to `owner`, if given (SE5). */
export type Appended = { readonly id: string; readonly owner?: string | undefined }

/** @internal */
export type TailPosition = Pick<LogEntry, "index" | "time">

/**
 * The end of the leader's log during one term, including the entries that have not committed.
 *
 * @internal
 */
export interface Tail {
  readonly nextIndex: number
  /** Undefined if the entry was compacted. */
  readonly entry: (index: number) => LogEntry | undefined
  /**
   * Fixes the position of the next entry, unless the log accepts none now. `onClose` is called before the log
   * changes, at the latest in the next tick. That is the last chance to `append` at this position.
   */
  readonly reserve: (onClose: () => void) => TailPosition | undefined
  /**
   * Appends at exactly `position` in this term, or returns false. The entry is never forwarded or proposed again.
   * `reply` gets false if the entry is lost, or if its outcome is unknown.
   */
  readonly append: (
    position: TailPosition,
    data: Uint8Array,
    reply: (isCommitted: boolean) => void
  ) => boolean
}

/**
 * A file for what a node has derived from its latest snapshot, to speed up its next start. It may be lost or outdated.
 */
export interface LocalCache {
  /** Ends early if the file is missing or damaged. */
  readonly read: Stream.Stream<Uint8Array>
  /** Replaces the contents. Returns false if the disk has failed, and the cache is then empty. */
  readonly write: (data: Stream.Stream<Uint8Array>) => Effect.Effect<boolean>
  readonly remove: Effect.Effect<void>
}

/**
 * The optional properties are optimizations that an engine may omit. The embedded engine has them all.
 *
 * @category services
 */
export class ReplicatedLog extends Context.Service<
  ReplicatedLog,
  {
    /**
     * `durability` is where an acknowledged entry is stored. `memory` does not outlive the process, `os`
     * (written but not synced) does, and `disk` also survives a power loss.
     */
    readonly info: {
      readonly engine: string
      readonly cluster: ClusterId
      readonly durability: "memory" | "os" | "disk"
    }

    /** Present if the engine keeps the documents too. */
    readonly documents?: ExternalDocuments

    /** The id of the log, available once this node has joined a cloud. */
    readonly identity: Effect.Effect<LogId, Unavailable>
    /** Synchronous `identity`. Returns undefined before this node has joined and after the log is closed. */
    readonly identityNow?: () => LogId | undefined

    /**
     * Appends an entry and returns its index once it is committed. Safe to retry with the same `id` after
     * any error. `deadline` is a timeout, counted from the call. Default 10 s.
     */
    readonly append: (
      data: Uint8Array,
      options: Appended & { readonly deadline?: Duration.Input | undefined }
    ) => Effect.Effect<LogIndex, AppendError>

    /**
     * Appends several entries and returns a result for each. Returns undefined if this node cannot append
     * them together; use `append` then. The log takes ownership of the buffers: the caller must not modify them.
     */
    readonly appendAll?: (
      entries: ReadonlyArray<Appended & { readonly data: Uint8Array }>,
      deadline: Duration.Input
    ) => Effect.Effect<ReadonlyArray<LogIndex | AppendError>> | undefined

    /**
     * Raft's read index: an index at or after every entry that was acknowledged, or read on any node, before
     * the call. A read is linearizable once the database has applied that index.
     */
    readonly barrier: Effect.Effect<LogIndex, Unavailable>

    /**
     * Streams the entries starting at `from`, in order and without gaps, and then waits for new ones. Fails
     * with `Unavailable` (`Stopping`) when the log is closed.
     */
    readonly entries: (from: LogIndex) => Stream.Stream<LogEntry, EntriesError>

    /**
     * Implements `retainedEntries`.
     *
     * @internal
     */
    readonly retained?: (from: LogIndex) => Stream.Stream<LogEntry, EntriesError>

    /**
     * A faster alternative to `entries`: passes the entries that commit on this node directly to
     * `onEntries`, without resuming a fiber. If `onEntries` returns an effect, the next batch waits for it.
     */
    readonly consume?: <E>(
      from: LogIndex,
      onEntries: EntryHandler<E>
    ) => Effect.Effect<never, EntriesError | E>

    /**
     * Requests the leader's commit index immediately. The leader may otherwise delay it, to send it with
     * the next entries. Absent in an engine that never delays it.
     */
    readonly hurry?: () => void

    /** Whether the appends of this node go through another node. Absent in an engine, where none do. */
    readonly isFollower?: () => boolean

    /**
     * Undefined unless this node leads. Each term has another object.
     *
     * @internal
     */
    readonly tail?: () => Tail | undefined

    /** Absent unless this node has a disk of its own. */
    readonly cache?: LocalCache | undefined

    readonly snapshots: {
      /** The newest complete snapshot. Its index never decreases. */
      readonly latest: Effect.Effect<Option.Option<SnapshotRef>, Unavailable>

      /** Streams the snapshot's bytes from `offset` on. Chunk boundaries may differ from those written. */
      readonly read: (
        ref: SnapshotRef,
        offset?: number
      ) => Stream.Stream<Uint8Array, Unavailable | Corrupt>

      /**
       * Stores `data` as the state after the entry at index `at`. The snapshot becomes visible once it is
       * complete, and the last two are kept. If a snapshot at or after `at` exists, returns that one
       * instead.
       */
      readonly write: (
        at: LogIndex,
        data: Stream.Stream<Uint8Array>
      ) => Effect.Effect<SnapshotRef, Unavailable>
    }

    /** Compacts (discards) the stored entries up to `through`, but not past the latest snapshot. */
    readonly trim: (through: LogIndex) => Effect.Effect<void, Unavailable>

    /** Compacts applied entries up to `through` in memory only. Unlike `trim`, needs no snapshot. */
    readonly forget?: (through: LogIndex) => void

    /**
     * Completes when the caller should write a snapshot, because another node lacks entries that `forget` has
     * removed.
     */
    readonly wanted?: Effect.Effect<void>

    /**
     * Completes the next time this node retains so many entries that it rejects new ones, whether they come
     * from an append or from its leader. To free space, call `forget`, or write a snapshot and `trim`.
     */
    readonly full: Effect.Effect<void>

    /** Streams the membership as this node knows it. The same value may repeat. */
    readonly members: Stream.Stream<Membership, Unavailable>

    /**
     * Whether this node is the leader. Use it only as a hint for work that one node does for the whole
     * cloud: two nodes may briefly both return true.
     */
    readonly leads: Effect.Effect<boolean>

    /**
     * Completes when `leads` is true, or may have become true. Without it, a node that has background work
     * checks `leads` twice a second.
     */
    readonly elected?: Effect.Effect<void>
  }
>()("@distri/core/log/ReplicatedLog") {}

/**
 * Like `log.entries`, but ends at a compacted entry. For a reader that has no use for a snapshot: `Compacted` names
 * one, so the log may have to write it, and slow the writers for its reader (RL26).
 *
 * @internal
 */
export const retainedEntries = (log: ReplicatedLog["Service"], from: LogIndex) =>
  Stream.catchTag((log.retained ?? log.entries)(from), "Compacted", () => Stream.empty)

/** Passes the entries starting at `from` to `onEntries`. Prefers `log.consume` to `log.entries`. */
export const consume = <E>(
  log: ReplicatedLog["Service"],
  from: LogIndex,
  onEntries: EntryHandler<E>
): Effect.Effect<void, EntriesError | E> =>
  log.consume?.(from, onEntries) ??
  Stream.runForEachArray(log.entries(from), (entries) =>
    // Yield, so that a long backlog does not starve other fibers.
    Effect.andThen(onEntries(entries) ?? Effect.void, Effect.yieldNow)
  )
