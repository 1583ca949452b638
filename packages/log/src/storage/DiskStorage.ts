/**
 * Implements `LogStorage` in a data folder on disk. Each folder has a random id, the incarnation, which is
 * part of the node's member id in Raft. So a node with a new folder is a new member. The file names are part
 * of the stored format:
 *
 * ```
 * identity                    the cloud, node and incarnation that own the folder
 * <first record>.wal          segments of the write-ahead log
 * snapshot-<reference>.snap   complete snapshots; `.part` while being written
 * index-cache.part            the full-text indexes of the latest snapshot; may be deleted
 * restore.backup              the backup that a new cloud starts from; ignored once the folder has a log
 * initializing                exists while a restore has stored its snapshot but not its first record
 * damaged-<n>/                the files of a damaged log, kept for inspection
 * ```
 *
 * **Gotchas**
 *
 * If the folder is damaged, its files are moved to `damaged-<n>/` and the node starts empty under a new
 * incarnation, since other nodes have everything that it acknowledged. If no other voter is known, the
 * node refuses to start instead (WA6).
 */
import type * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { Scope } from "effect/Scope"
import type { LogIndex } from "@distri/raft/LogIndex"
import type { Batch } from "@distri/raft/Output"
import type { Restored } from "@distri/raft/Restored"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import { invariant } from "@distri/rpc/base/invariant"
import { LogId } from "../protocol/ReplicatedLog.ts"
import { Disk, type DiskFailed } from "./Disk.ts"
import { cacheName, type Folder, initializingName, pathOf, replaceFile } from "./dataFolder.ts"
import { clearInitializing, openFolder } from "./Recovery.ts"
import { LogStorage, StorageFailed } from "./LogStorage.ts"
import * as SnapshotFiles from "./SnapshotFiles.ts"
import type { StorageOpenError } from "./StorageOpenError.ts"
import { afterBatch, afterCompaction, type LogState, withHardState } from "./pure/LogState.ts"
import { encodeCompaction, encodeHead, mergeBatches } from "./pure/RecordBody.ts"
import * as WriteAheadLog from "./WriteAheadLog.ts"

export interface Options {
  /** The data folder, created if it is missing. Each node needs its own. */
  readonly directory: string
  /** The name of the node. */
  readonly node: string
  /** The name of the cloud. */
  readonly cluster: string
  /**
   * The size to which segment files grow under load, from 1 MiB. Default 64 MiB. Besides the full segments, the
   * folder holds the active one and a preallocated spare. Each new segment costs extra syncs. More
   * than 1 GiB counts as 1 GiB, because recovery reads a segment into memory.
   */
  readonly segmentBytes?: number | undefined
}

const segmentDefaultBytes = 64 * 1024 * 1024
const segmentMaxBytes = 1024 * 1024 * 1024

/** The file in the data folder that a new cloud is restored from. */
export const backupName = "restore.backup"

export type OpenError = DiskFailed | StorageOpenError

/**
 * Opens the data folder, and locks it against other processes until the scope closes. Fails with:
 *
 * - `DiskFailed`: the folder cannot be used. The reason `InUse` means that another process has locked it.
 * - `ForeignFolder`: the folder belongs to another node or cloud.
 * - `NewerFormat`: a newer release wrote the folder.
 * - `LogDamaged`: the folder is damaged, and no other node is known to have the log.
 */
export const layer = (
  options: Options
): Layer.Layer<LogStorage, OpenError, Disk | SecureRandom.SecureRandom> =>
  Layer.effect(LogStorage, make(options))

/** Like `layer`, but opens the storage in the caller's scope. */
export const make = Effect.fnUntraced(function* (options: Options) {
  const { directory } = options
  const segmentBytes = Math.min(options.segmentBytes ?? segmentDefaultBytes, segmentMaxBytes)
  const folder = { disk: yield* Disk, directory }
  // `names` lists the folder's files. `recovered` is undefined if the folder has no log yet.
  const { incarnation, names, recovered, tail } = yield* openFolder(folder, options)
  const snapshots = SnapshotFiles.make(folder, recovered?.state)
  const writer = yield* makeLogWriter(
    folder,
    segmentBytes,
    tail,
    recovered?.state,
    snapshots.retain
  )
  // The file `initializing` marks a snapshot that is written before the log begins, as in a restore.
  let phase: "empty" | "initializing" | "begun" = recovered === undefined ? "empty" : "begun"
  const markInitializingIfEmpty = Effect.gen(function* () {
    if (phase !== "empty") return
    yield* replaceFile(folder, initializingName, new Uint8Array())
    phase = "initializing"
  }).pipe(Effect.mapError(toInitializeError))
  const markBegun = Effect.gen(function* () {
    if (phase === "initializing") yield* clearInitializing(folder)
    phase = "begun"
  }).pipe(Effect.mapError(toInitializeError))
  // A mutable copy, so that `releaseEntries` can empty it once Raft holds the entries.
  const entries = [...(recovered?.restored.entries ?? [])]
  return LogStorage.of({
    durability: "disk",
    incarnation,
    begun: recovered && {
      log: LogId.make(recovered.state.log),
      restored: { ...recovered.restored, entries }
    },
    releaseEntries: () => void (entries.length = 0),
    backupFile: names.includes(backupName) ? pathOf(folder, backupName) : undefined,
    cache: SnapshotFiles.makeCache(folder, names.includes(cacheName)),
    ...writer,
    begin: (id, restored) => Effect.andThen(writer.begin(id, restored), markBegun),
    snapshots: {
      write: (reference, data, expected) =>
        Effect.andThen(markInitializingIfEmpty, snapshots.write(reference, data, expected)),
      read: snapshots.read
    }
  })
})

const toInitializeError = (cause: DiskFailed) =>
  new StorageFailed({ what: "the log could not be initialized", cause })

export type LogWriter = Pick<LogStorage["Service"], "begin" | "write" | "compact" | "isFull">

/**
 * Implements `begin`, `write` and `compact` of `DiskStorage`: encodes Raft's batches (the entries and state
 * that it asks to store) as records, and appends them to the `WriteAheadLog`.
 *
 * The writer also tracks the current `LogState` (everything but the entries), because every new segment file
 * starts with a copy of it, the head record.
 *
 * `tail` is the position at which appending resumes. `initial` is undefined for an empty folder. After a
 * record that refers to a new snapshot has become durable, the writer calls `removeObsoleteSnapshots` with
 * the new state.
 */
const makeLogWriter = Effect.fnUntraced(function* (
  folder: Folder,
  segmentBytes: number,
  tail: WriteAheadLog.WalTail,
  initial: LogState | undefined,
  removeObsoleteSnapshots: (state: LogState) => Effect.Effect<void, DiskFailed>
): Effect.fn.Return<LogWriter, never, Scope | SecureRandom.SecureRandom> {
  let state = initial
  const currentState = (): LogState => {
    invariant(state !== undefined, "WA1: a log is initialized before it is written")
    return state
  }
  const wal = yield* WriteAheadLog.make(folder, segmentBytes, tail, () =>
    encodeHead(currentState())
  )

  /** Appends `body`, and makes `next` the current state once the record is durable. */
  const append = (body: WriteAheadLog.Body, next: LogState) =>
    Effect.map(wal.append(body), () => {
      state = next
    })
  const removeObsoleteFiles = (keepFrom: LogIndex) =>
    Effect.andThen(
      Effect.suspend(() => removeObsoleteSnapshots(currentState())),
      wal.compact(keepFrom)
    )

  let failure: StorageFailed | undefined
  /** Runs `operation` uninterruptibly. After one failure, all later calls fail without any I/O (WA7). */
  const runUnlessFailed = (what: string, operation: () => Effect.Effect<void, DiskFailed>) =>
    Effect.suspend((): Effect.Effect<void, StorageFailed> =>
      failure === undefined
        ? Effect.mapError(operation(), (cause) => (failure = new StorageFailed({ what, cause })))
        : Effect.fail(failure)
    ).pipe(Effect.uninterruptible)

  return {
    isFull: wal.isFull,
    begin: (id: LogId, { hardState, snapshot, entries }: Restored) =>
      runUnlessFailed("the log could not be initialized", () => {
        invariant(state === undefined, "WA1: a log is initialized only once")
        // `before` is the state without `entries`, so it ends just before the first of them.
        const firstIndex = entries[0]?.index ?? snapshot.index + 1
        const lastIndex = firstIndex - 1
        const before: LogState = { log: id, hardState, snapshot, previousSnapshot: "", lastIndex }
        const firstBatch = { hardState, truncateFrom: undefined, entries, snapshot: undefined }
        state = assertConsistent(afterBatch(before, firstBatch))
        const head = encodeHead(before, entries)
        return wal.begin(WriteAheadLog.bodyOf("head", head, state.lastIndex))
      }),

    write: (batches: ReadonlyArray<Batch>) =>
      runUnlessFailed("the log could not be written", () => {
        // If no batch needs a sync, at most the commit index has changed. The next record stores it.
        if (!batches.some(({ mustSync }) => mustSync)) {
          for (const { hardState } of batches)
            state = assertConsistent(withHardState(currentState(), hardState))
          return Effect.void
        }
        const appendAll = Effect.forEach(
          mergeBatches(batches),
          (body) => append(body, body.batches.reduce(stateAfterBatch, currentState())),
          { discard: true }
        )
        const hasSnapshot = batches.some(({ snapshot }) => snapshot !== undefined)
        return hasSnapshot
          ? Effect.andThen(appendAll, () => removeObsoleteFiles(currentState().snapshot.index + 1))
          : appendAll
      }),

    compact: (snapshot: SnapshotMeta, keepFrom: LogIndex) =>
      runUnlessFailed("the log could not be compacted", () => {
        const compaction = { hardState: currentState().hardState, snapshot, keepFrom }
        const next = assertConsistent(afterCompaction(currentState(), compaction))
        const body = WriteAheadLog.bodyOf("compact", encodeCompaction(compaction))
        return Effect.andThen(append(body, next), removeObsoleteFiles(keepFrom))
      })
  }
})

const stateAfterBatch = (state: LogState, batch: Batch): LogState =>
  assertConsistent(afterBatch(state, batch))

/** Unwraps a state transition. Raft's output is always consistent, so an error string here is a bug. */
const assertConsistent = (next: LogState | string): LogState => {
  invariant(
    typeof next !== "string",
    `WA11: each record is consistent with the previous ones: ${next as string}`
  )
  return next
}
