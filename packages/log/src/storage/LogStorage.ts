/**
 * The contract for storing one node's copy of the replicated log. `MemoryStorage` and `DiskStorage`
 * implement it.
 *
 * Each storage has a random id, its incarnation. A node that loses its storage restarts empty under a new
 * incarnation. Raft treats it as a new member, so it cannot vote twice in one term.
 *
 * **Gotchas**
 *
 * - One fiber calls `begin`, `write` and `compact`, never concurrently.
 * - After `StorageFailed` the node stops: the contents of the storage are unknown until it is reopened.
 */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as Stream from "effect/Stream"
import type { LogIndex } from "@distri/raft/LogIndex"
import type { Batch } from "@distri/raft/Output"
import type { Restored } from "@distri/raft/Restored"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import type { Corrupt, LocalCache, LogId, Unavailable } from "../protocol/ReplicatedLog.ts"

/** The storage has failed and accepts no more writes. `what` describes the failed operation. */
export class StorageFailed extends Schema.TaggedError<StorageFailed>()("StorageFailed", {
  what: Schema.String,
  cause: Schema.Defect()
}) {
  override get message() {
    return `${this.what}; stopping this node, since the stored state is unknown`
  }
}

/**
 * The log that the storage contained when it was opened: the id given to `begin`, and the state that Raft
 * restarts from.
 */
export interface StoredLog {
  readonly log: LogId
  readonly restored: Restored
}

/**
 * A complete snapshot, `bytes` long. `reference` is its name in the storage, and `digest` its SHA-256 in
 * hexadecimal.
 */
export interface StoredSnapshot {
  readonly reference: string
  readonly bytes: number
  readonly digest: string
}

export class LogStorage extends Context.Service<
  LogStorage,
  {
    readonly durability: "memory" | "disk"

    /** The random id that the storage got when it was created: 16 hexadecimal digits. */
    readonly incarnation: string

    /** The log that was recovered on opening. Undefined if there was none; `begin` does not update it. */
    readonly begun: StoredLog | undefined

    /**
     * Empties `begun.restored.entries`, which would keep compacted entries in memory. Call it once Raft holds
     * the entries. A storage that never recovers a log omits it.
     */
    readonly releaseEntries?: (() => void) | undefined

    /** The path of the backup that `distri restore --data` has put into the data folder, if any. */
    readonly backupFile?: string | undefined

    /** Absent in a storage that does not survive a restart. */
    readonly cache?: LocalCache | undefined

    /**
     * Initializes the storage: assigns it to `log`, and durably stores `restored` as the initial state. Call
     * it once, and only if `begun` is undefined. `MemoryStorage` allows another call if it has stored nothing
     * of the previous log.
     */
    readonly begin: (log: LogId, restored: Restored) => Effect.Effect<void, StorageFailed>

    /**
     * Stores Raft's batches (entries, term and vote) in order, with as few syncs as possible. A batch with
     * `mustSync`, and every batch before it, is durable when this returns. Any other batch only advances the
     * commit index, and a crash may lose it.
     */
    readonly write: (batches: ReadonlyArray<Batch>) => Effect.Effect<void, StorageFailed>

    /**
     * Records that `snapshot`, which must be fully written, covers the log up to its index. Entries
     * before `keepFrom` may be deleted. The latest two snapshots are retained.
     */
    readonly compact: (
      snapshot: SnapshotMeta,
      keepFrom: LogIndex
    ) => Effect.Effect<void, StorageFailed>

    /** Whether space is running out. While it is, the caller should append no new entries. */
    readonly isFull: () => boolean

    readonly snapshots: {
      /**
       * Stores `data` atomically under `reference` (letters, digits and `-`): the snapshot becomes
       * visible only when it is complete and durable. If the log already uses a snapshot of that name,
       * returns that snapshot unchanged. Fails with:
       *
       * - `Corrupt`: the size or digest differs from `expected`.
       * - `Unavailable` (`StorageFull`): space ran out. The partial snapshot is removed.
       */
      readonly write: <E>(
        reference: string,
        data: Stream.Stream<Uint8Array, E>,
        expected?: Pick<StoredSnapshot, "bytes" | "digest">
      ) => Effect.Effect<StoredSnapshot, E | Corrupt | Unavailable | StorageFailed>

      /** Streams a snapshot from `offset`. Fails with `Unavailable` (`SnapshotGone`) if it does not exist. */
      readonly read: (
        reference: string,
        offset?: number
      ) => Stream.Stream<Uint8Array, Unavailable | Corrupt>
    }
  }
>()("@distri/core/log/storage/LogStorage") {}
