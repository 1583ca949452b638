/** Finds the backup that a command names: a file, one in a bucket, or the newest of a storage (BK15). */
import { Backup, Storage } from "@distri/core"
import * as StoredBackups from "@distri/core/storage/pure/StoredBackups"
import * as StorageLocation from "@distri/node/StorageLocation"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { existsSync, statSync } from "node:fs"
import * as Files from "./Files.ts"
import { failCommand, UserError } from "./Program.ts"

export const isInBucket = (location: string) => location.startsWith("s3:")

const isStorage = (location: string) =>
  isInBucket(location) || (existsSync(location) && statSync(location).isDirectory())

/** The verified backups at `location`, the newest first. Fails if there is none. */
export const list = Effect.fnUntraced(function* (location: string) {
  const [, root = "", wanted] = /^(.+?)\/*(?:\/(backups\/[^/]+\.backup))?$/s.exec(location)!
  const layer = yield* StorageLocation.open(root).pipe(Effect.catch(failCommand))
  const using = <A>(read: (storage: Storage["Service"]) => Stream.Stream<A, Error>) =>
    Stream.unwrap(Storage.useSync(read)).pipe(
      Stream.provide(layer),
      Stream.mapError(({ message }) => new UserError({ issue: message }))
    )
  const objects = yield* Stream.runCollect(using((storage) => storage.list(StoredBackups.folder)))
  const found = StoredBackups.among(objects).flatMap(({ atMs, isVerified, name, size }) => {
    const key = StoredBackups.keysOf(name).bytes
    const bytes = using((storage) => storage.get(key))
    return isVerified && (wanted ?? key) === key
      ? { file: `${root}/${key}`, atMs, size, bytes }
      : []
  })
  if (found.length > 0) return found
  return yield* failCommand(
    `there is no verified backup at ${location}; name a file, or the storage as the nodes have it (DISTRI_STORAGE)`
  )
})

/** If the newest backup of a storage is damaged, names the one before it. */
export const orEarlier = <A, E, R>(restore: Effect.Effect<A, E, R>, location: string) =>
  Effect.tapError(
    restore,
    Effect.fnUntraced(function* (error: E) {
      if (!(error instanceof Backup.BackupError) || !isStorage(location)) return
      const [, earlier] = yield* list(location)
      if (earlier) yield* failCommand(`${error.message}\nthe backup before it is ${earlier.file}`)
    })
  )

export const open = Effect.fnUntraced(function* (location: string) {
  if (isStorage(location)) return (yield* list(location))[0]!
  return { file: location, size: yield* Files.sizeOf(location), bytes: Files.read(location) }
})
