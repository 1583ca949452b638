/**
 * The file names in a data folder, and functions to read, atomically replace and remove a whole file. The
 * names are part of the on-disk format.
 */
import * as Effect from "effect/Effect"
import type { Disk, DiskFailed } from "./Disk.ts"

/** A folder that this process has locked. */
export interface Folder {
  readonly disk: Disk["Service"]
  readonly directory: string
}

export const pathOf = ({ directory }: Folder, name: string): string => `${directory}/${name}`

/** A segment (one file of the write-ahead log) is named after the sequence number of its first record. */
export const segmentName = (sequence: number): string => `${String(sequence).padStart(16, "0")}.wal`

/** `reference` is the snapshot's id. */
export const snapshotName = (reference: string): string => `snapshot-${reference}.snap`

/**
 * A restore from a backup writes a snapshot first, and then the log's first record (BK8). If the node crashes
 * in between, this file tells recovery that the missing segments were never written, rather than lost.
 */
export const initializingName = "initializing"

/** It has the suffix of a temporary file, so that an earlier release deletes it after a rollback. */
export const cacheName = "index-cache.part"

export const isSegment = (name: string): boolean => /^\d{16}\.wal$/.test(name)
export const isSnapshot = (name: string): boolean => /^snapshot-.*\.snap$/.test(name)

/** Whether `name` is a temporary file. Such a file holds no acknowledged data, so recovery may delete it. */
export const isTempFile = (name: string): boolean => name.endsWith(".part")

/**
 * Returns `n` for a folder named `damaged-<n>`, which holds the files of a damaged log. Returns 0 for any
 * other name.
 */
export const damagedFolderNumber = (name: string): number =>
  Number(/^damaged-(\d+)$/.exec(name)?.[1] ?? 0)

/** Returns the contents of the file, or undefined if it does not exist. */
export const readFile = (folder: Folder, name: string) =>
  Effect.gen(function* () {
    const file = yield* folder.disk.open(pathOf(folder, name), "read")
    return yield* file.readAt(0, yield* file.size)
  }).pipe(
    Effect.scoped,
    Effect.catchIf(
      (failed: DiskFailed) => failed.reason === "NotFound",
      () => Effect.succeed(undefined)
    )
  )

/** Creates or replaces the file atomically and durably (WA9). */
export const replaceFile = Effect.fnUntraced(function* (
  folder: Folder,
  name: string,
  bytes: Uint8Array
) {
  const tempName = `${name}.part`
  const tempPath = pathOf(folder, tempName)
  yield* removeFile(folder, tempName)
  yield* Effect.scoped(
    Effect.gen(function* () {
      const file = yield* folder.disk.open(tempPath, "create")
      yield* file.writeAt(0, bytes)
      yield* file.sync
    })
  )
  yield* folder.disk.rename(tempPath, pathOf(folder, name))
  yield* folder.disk.syncDirectory(folder.directory)
})

/** Removes the file if it exists. The removal is durable only after `syncDirectory`. */
export const removeFile = (folder: Folder, name: string): Effect.Effect<void, DiskFailed> =>
  Effect.catchIf(
    folder.disk.remove(pathOf(folder, name)),
    ({ reason }) => reason === "NotFound",
    () => Effect.void
  )
