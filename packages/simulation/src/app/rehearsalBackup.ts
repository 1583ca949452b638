/** Reads the backup of a rehearsal once, and shows it to simulated nodes as a file that they cannot change. */
import { readFile } from "node:fs/promises"
import * as Backup from "@distri/features/backup/Backup"
import { Disk, type DiskFile } from "@distri/log/storage/Disk"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"

export type BackupFile = Effect.Success<ReturnType<typeof read>>

/** Fails if the file is missing or damaged (SIM33). */
export const read = Effect.fnUntraced(function* (path: string) {
  const bytes = yield* Effect.tryPromise({
    try: () => readFile(path),
    catch: (error) =>
      new Backup.BackupError({
        issue: `${path} cannot be read (${(error as Error).message}); specify a file created by "distri backup"`
      })
  })
  const { time } = yield* Backup.verify(Stream.succeed(bytes), path)
  const readOnly = Effect.die("a node never writes to a backup")
  const file: DiskFile = {
    size: Effect.succeed(bytes.length),
    readAt: (offset, length) =>
      Effect.sync(() => new Uint8Array(bytes.subarray(offset, offset + length))),
    writeAt: () => readOnly,
    writeDurably: () => readOnly,
    sync: readOnly
  }
  const layer = Layer.effect(
    Disk,
    Disk.useSync((disk): Disk["Service"] => ({
      ...disk,
      open: (name, mode) => (name === path ? Effect.succeed(file) : disk.open(name, mode))
    }))
  )
  return { path, time, layer }
})
