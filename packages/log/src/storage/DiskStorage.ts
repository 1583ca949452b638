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
import { LogId } from "../protocol/ReplicatedLog.ts"
import { Disk, type DiskFailed } from "./Disk.ts"
import { cacheName, initializingName, pathOf, replaceFile } from "./dataFolder.ts"
import { clearInitializing, openFolder } from "./Recovery.ts"
import { LogStorage, StorageFailed } from "./LogStorage.ts"
import * as LogWriter from "./LogWriter.ts"
import * as SnapshotFiles from "./SnapshotFiles.ts"
import type { StorageOpenError } from "./StorageOpenError.ts"

/** @category configuration */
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

/** The file in the data folder that a new cloud is restored from. @category configuration */
export const backupName = "restore.backup"

/** @category errors */
export type OpenError = DiskFailed | StorageOpenError

/**
 * Opens the data folder, and locks it against other processes until the scope closes. Fails with:
 *
 * - `DiskFailed`: the folder cannot be used. The reason `InUse` means that another process has locked it.
 * - `ForeignFolder`: the folder belongs to another node or cloud.
 * - `NewerFormat`: a newer release wrote the folder.
 * - `LogDamaged`: the folder is damaged, and no other node is known to have the log.
 *
 * @category layers
 */
export const layer = (
  options: Options
): Layer.Layer<LogStorage, OpenError, Disk | SecureRandom.SecureRandom> =>
  Layer.effect(LogStorage, make(options))

/**
 * Like `layer`, but opens the storage in the caller's scope.
 *
 * @category constructors
 */
export const make = Effect.fnUntraced(function* (options: Options) {
  const { directory } = options
  const segmentBytes = Math.min(options.segmentBytes ?? segmentDefaultBytes, segmentMaxBytes)
  const folder = { disk: yield* Disk, directory }
  // `names` lists the folder's files. `recovered` is undefined if the folder has no log yet.
  const { incarnation, names, recovered, tail } = yield* openFolder(folder, options)
  const snapshots = SnapshotFiles.make(folder, recovered?.state)
  const writer = yield* LogWriter.make(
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
