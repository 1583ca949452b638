/**
 * Stores snapshots in the data folder, one file each. A file appears atomically, once it is complete. It is
 * named after the snapshot's id (`reference`), and holds checksummed chunks and a footer
 * (`pure/SnapshotLayout.ts`).
 *
 * A snapshot is written before the log record that refers to it, so the latest few unreferenced files are
 * retained too. Recovery removes them at the next start.
 */
import * as Effect from "effect/Effect"
import * as Hex from "effect/encoding/Hex"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as Sha256 from "@distri/rpc/base/sha256"
import { Corrupt, type LocalCache, Unavailable } from "../protocol/ReplicatedLog.ts"
import type { DiskFailed, DiskFile } from "./Disk.ts"
import { verifySnapshot } from "./verifySnapshot.ts"
import { cacheName, pathOf, removeFile, snapshotName, type Folder } from "./dataFolder.ts"
import { type LogStorage, StorageFailed, type StoredSnapshot } from "./LogStorage.ts"
import {
  withPending,
  snapshotsToDelete,
  withReferenced,
  type SnapshotRetention
} from "./pure/SnapshotRetention.ts"
import { retainedSnapshots, type LogState } from "./pure/LogState.ts"
import * as Layout from "./pure/SnapshotLayout.ts"

type Snapshots = LogStorage["Service"]["snapshots"]

export interface SnapshotFiles extends Snapshots {
  /** Retains the snapshots that `state` refers to, and deletes those that the log no longer needs. */
  readonly retain: (state: LogState) => Effect.Effect<void, DiskFailed>
}

/** `state` is the recovered state of the log, or undefined for an empty folder. */
export const make = (folder: Folder, state: LogState | undefined): SnapshotFiles => {
  let retention: SnapshotRetention = {
    referenced: state ? retainedSnapshots(state) : [],
    pending: []
  }
  /** Gives concurrent writes of one snapshot separate temporary files. */
  let tempFileCount = 0

  const updateRetention = Effect.fnUntraced(function* (next: SnapshotRetention) {
    const obsolete = snapshotsToDelete(retention, next)
    retention = next
    if (obsolete.length === 0) return
    for (const reference of obsolete) yield* removeFile(folder, snapshotName(reference))
    yield* folder.disk.syncDirectory(folder.directory)
  })

  return {
    write: Effect.fnUntraced(function* <E>(
      reference: string,
      data: Stream.Stream<Uint8Array, E>,
      expected?: Pick<StoredSnapshot, "bytes" | "digest">
    ) {
      if (!isReference(reference)) {
        return yield* new Corrupt({ what: "the name of a snapshot", where: reference })
      }
      if (retention.referenced.includes(reference))
        return yield* verifyExisting(folder, reference, expected)
      tempFileCount += 1
      const name = snapshotName(reference)
      const written = yield* writeFile(
        folder,
        name,
        `${name}.${tempFileCount}.part`,
        data,
        expected
      )
      yield* Effect.mapError(updateRetention(withPending(retention, reference)), toRemoveError)
      return { reference, ...written } satisfies StoredSnapshot
    }),

    read: (reference: string, offset = 0): Stream.Stream<Uint8Array, Unavailable | Corrupt> =>
      Stream.unwrap(
        Effect.gen(function* () {
          if (!isReference(reference)) return yield* failGone
          const file = yield* folder.disk.open(pathOf(folder, snapshotName(reference)), "read")
          const footer = yield* readFooter(file)
          if (footer === undefined) return yield* failCorrupt(reference, "its footer")
          return readChunks(file, reference, footer.bytes, offset)
        }).pipe(Effect.catchTag("DiskFailed", (error) => failUnreadable(reference, error)))
      ),

    retain: (current: LogState) =>
      Effect.suspend(() => updateRetention(withReferenced(retention, retainedSnapshots(current))))
  }
}

/** The cache has the layout of a snapshot's file. `exists` saves a small database the disk operations. */
export const makeCache = (folder: Folder, exists: boolean): LocalCache => {
  let mayExist = exists
  const remove = Effect.suspend(() => {
    if (!mayExist) return Effect.void
    mayExist = false
    return Effect.ignore(removeFile(folder, cacheName))
  })
  const read = Effect.gen(function* () {
    if (!mayExist) return Stream.empty
    const file = yield* folder.disk.open(pathOf(folder, cacheName), "read")
    return readChunks(file, cacheName, (yield* readFooter(file))?.bytes ?? 0, 0)
  })
  return {
    read: Stream.ignore(Stream.unwrap(read)),
    write: (data) =>
      // The old cache is outdated, and removing it first frees its space.
      Effect.andThen(
        remove,
        writeFile(folder, cacheName, `new-${cacheName}`, data, undefined)
      ).pipe(Effect.match({ onSuccess: () => (mayExist = true), onFailure: () => false })),
    remove
  }
}

/** References become file names and may come from other nodes, so their characters are restricted. */
const isReference = (reference: string): boolean => /^[A-Za-z0-9-]+$/.test(reference)

/**
 * Checks the footer of a snapshot that the log already refers to, instead of rewriting its file: after a
 * crash, the new contents might not match the log's record.
 */
const verifyExisting = Effect.fnUntraced(function* (
  folder: Folder,
  reference: string,
  expected: Pick<StoredSnapshot, "bytes" | "digest"> | undefined
) {
  const footer = yield* Effect.scoped(
    Effect.flatMap(folder.disk.open(pathOf(folder, snapshotName(reference)), "read"), readFooter)
  ).pipe(
    Effect.mapError((cause) => new StorageFailed({ what: "a snapshot could not be read", cause }))
  )
  if (footer === undefined) return yield* failCorrupt(reference, "its footer")
  yield* verifySnapshot(footer, expected)
  return { reference, ...footer } satisfies StoredSnapshot
})

/** Reads a whole snapshot to verify it. Returns a description of the damage, or undefined if it is intact. */
export const findCorruption = (folder: Folder, expected: StoredSnapshot) => {
  const path = pathOf(folder, snapshotName(expected.reference))
  return Effect.gen(function* () {
    const file = yield* folder.disk.open(path, "read")
    const footer = yield* readFooter(file)
    if (footer?.bytes !== expected.bytes || footer.digest !== expected.digest) {
      return "the snapshot does not match the size and digest in the log"
    }
    yield* Stream.runDrain(readChunks(file, expected.reference, expected.bytes, 0))
    return undefined
  }).pipe(
    Effect.scoped,
    Effect.catchTag(["Corrupt", "Unavailable"], (error) => Effect.succeed(error.message)),
    Effect.catchIf(
      (error) => error._tag === "DiskFailed" && error.reason === "NotFound",
      () => Effect.succeed("the file is missing")
    )
  )
}

/** Returns undefined if the footer is invalid or does not match the file's size. Checks no chunk. */
const readFooter = Effect.fnUntraced(function* (file: DiskFile) {
  const size = yield* file.size
  const at = Math.max(0, size - Layout.footerBytes)
  return Layout.decodeFooter(yield* file.readAt(at, Layout.footerBytes), size)
})

/** Streams the data from `offset` to `dataSize`. Both count bytes of data only, without the checksums. */
const readChunks = (file: DiskFile, reference: string, dataSize: number, offset: number) =>
  Stream.paginate(
    offset,
    Effect.fnUntraced(function* (from: number) {
      if (from >= dataSize) return [[], Option.none<number>()] as const
      const { index, position, length } = Layout.chunkAt(from, dataSize)
      const chunk = yield* Effect.catchTag(file.readAt(position, length), "DiskFailed", (error) =>
        failUnreadable(reference, error)
      )
      if (!Layout.isChunkIntact(chunk, index, length)) {
        return yield* failCorrupt(reference, `chunk ${index}`)
      }
      const skippedBytes = from - index * Layout.chunkBytes
      const data = chunk.subarray(Layout.checksumBytes + skippedBytes)
      return [[data], Option.some(from + data.length)] as const
    })
  )

const failCorrupt = (reference: string, where: string) =>
  Effect.fail(new Corrupt({ what: `the snapshot ${reference}`, where }))

const failGone = Effect.fail(new Unavailable({ reason: "SnapshotGone" }))

const failUnreadable = (
  reference: string,
  error: DiskFailed
): Effect.Effect<never, Corrupt | Unavailable> =>
  error.reason === "NotFound" ? failGone : failCorrupt(reference, error.message)

const toRemoveError = (cause: DiskFailed) =>
  new StorageFailed({ what: "a snapshot could not be removed", cause })

/** The writer syncs after this many chunks, because one long sync would delay the syncs of the log. */
const unsyncedChunksMax = 32

/** Writes the file `tempName`, syncs it, and renames it to `name`. On failure, removes `tempName`. */
const writeFile = <E>(
  folder: Folder,
  name: string,
  tempName: string,
  data: Stream.Stream<Uint8Array, E>,
  expected: Pick<StoredSnapshot, "bytes" | "digest"> | undefined
): Effect.Effect<Layout.Footer, E | Corrupt | Unavailable | StorageFailed> =>
  Effect.gen(function* () {
    const file = yield* Effect.mapError(
      folder.disk.open(pathOf(folder, tempName), "create"),
      toWriteError
    )
    const footer = yield* writeChunks(file, data)
    yield* verifySnapshot(footer, expected)
    yield* Effect.uninterruptible(
      Effect.mapError(syncAndRename(folder, file, tempName, name), toWriteError)
    )
    return footer
  }).pipe(
    Effect.scoped,
    Effect.onError(() => Effect.ignore(removeFile(folder, tempName)))
  )

const syncAndRename = Effect.fnUntraced(function* (
  folder: Folder,
  file: DiskFile,
  tempName: string,
  name: string
) {
  yield* file.sync
  yield* folder.disk.rename(pathOf(folder, tempName), pathOf(folder, name))
  yield* folder.disk.syncDirectory(folder.directory)
})

/** Writes the chunks and then the footer, which it returns. */
const writeChunks = Effect.fnUntraced(function* <E>(
  file: DiskFile,
  data: Stream.Stream<Uint8Array, E>
) {
  const hash = Sha256.make()
  const chunk = new Uint8Array(Layout.checksumBytes + Layout.chunkBytes)
  let filledBytes = Layout.checksumBytes
  let chunksWritten = 0
  let fileOffset = 0

  const flush = Effect.fnUntraced(function* () {
    const contents = chunk.subarray(0, filledBytes)
    Layout.writeChunkChecksum(contents, chunksWritten)
    yield* file.writeAt(fileOffset, contents)
    fileOffset += filledBytes
    chunksWritten += 1
    filledBytes = Layout.checksumBytes
    if (chunksWritten % unsyncedChunksMax === 0) yield* file.sync
  }, Effect.mapError(toWriteError))

  yield* Stream.runForEach(
    data,
    Effect.fnUntraced(function* (bytes: Uint8Array) {
      hash.update(bytes)
      for (let from = 0; from < bytes.length;) {
        const length = Math.min(bytes.length - from, chunk.length - filledBytes)
        chunk.set(bytes.subarray(from, from + length), filledBytes)
        filledBytes += length
        from += length
        if (filledBytes === chunk.length) yield* flush()
      }
    })
  )
  if (filledBytes > Layout.checksumBytes) yield* flush()
  const footer = {
    bytes: fileOffset - Layout.checksumBytes * chunksWritten,
    digest: Hex.encode(hash.digest())
  }
  yield* Effect.mapError(file.writeAt(fileOffset, Layout.encodeFooter(footer)), toWriteError)
  return footer
})

const toWriteError = (cause: DiskFailed): Unavailable | StorageFailed =>
  cause.reason === "NoSpace"
    ? new Unavailable({ reason: "StorageFull" })
    : new StorageFailed({ what: "a snapshot could not be written", cause })
