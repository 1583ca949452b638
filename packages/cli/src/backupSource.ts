/** Finds the backup that a command names: a file, one in a bucket, or the newest of a storage (BK15). */
import { Backup, Storage } from "@distri/core"
import * as History from "@distri/core/storage/History"
import * as Ownership from "@distri/core/storage/pure/Ownership"
import * as StoredBackups from "@distri/core/storage/pure/StoredBackups"
import * as StorageLocation from "@distri/node/StorageLocation"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { existsSync, statSync } from "node:fs"
import * as Files from "./Files.ts"
import { note } from "./Output.ts"
import { failCommand, UserError } from "./Program.ts"

export const isInBucket = (location: string) => location.startsWith("s3:")

const isStorage = (location: string) =>
  isInBucket(location) || (existsSync(location) && statSync(location).isDirectory())

/** The verified backups at `location`, the newest first. Fails if there is none. */
export const list = (location: string) => Effect.map(find(location), ({ found }) => found)

const toUserError = ({ message }: Error) => new UserError({ issue: message })

const find = Effect.fnUntraced(function* (location: string) {
  const [, root = "", wanted] = /^(.+?)\/*(?:\/(backups\/[^/]+\.backup))?$/s.exec(location)!
  const layer = yield* StorageLocation.open(root).pipe(Effect.catch(failCommand))
  const { backups, ownership } = yield* Storage.use(History.reader).pipe(
    Effect.provide(layer),
    Effect.mapError(toUserError)
  )
  const found = backups.flatMap((backup) => {
    const key = StoredBackups.keysOf(backup.name).bytes
    const bytes = Stream.unwrap(Storage.useSync((storage) => storage.get(key))).pipe(
      Stream.provide(layer),
      Stream.mapError(toUserError)
    )
    return backup.isVerified && (wanted ?? key) === key
      ? { ...backup, file: `${root}/${key}`, bytes }
      : []
  })
  if (found.length > 0) return { found, ownership, isNamed: wanted !== undefined }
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

/** Says which backup it takes from a storage, before the long work on it begins. */
export const open = Effect.fnUntraced(function* (location: string) {
  if (!isStorage(location))
    return { file: location, size: yield* Files.sizeOf(location), bytes: Files.read(location) }
  const { found, isNamed, ownership } = yield* find(location)
  if (!isNamed) yield* Effect.forEach(explain(found, ownership), note)
  return found[0]!
})

/** The choice among `all`, and each reason to want another. */
const explain = (
  all: ReadonlyArray<StoredBackups.StoredBackup & { readonly file: string }>,
  ownership: Ownership.Ownership | undefined
) => {
  const { atMs, cloud, file } = all[0]!
  const lines = [`taking the newest backup, ${file}, dated ${new Date(atMs).toISOString()}`]
  const cure = "to take another, give its name in place of the storage"
  const later = all.find((other) => other.atMs > atMs && other.position !== undefined)
  const unread = all.slice(1).find((other) => other.cloud === cloud && other.position === undefined)
  if (
    !Ownership.succession(ownership).includes(cloud) &&
    all.some((other) => other.cloud !== cloud)
  )
    lines.push(
      `the backups are from before and after a restore, and no ${Ownership.key} tells their order, so their times have decided; ${cure}`
    )
  else if (later !== undefined)
    lines.push(`${later.file} has a later date, but is earlier in the history; ${cure}`)
  if (unread !== undefined)
    lines.push(`${unread.file} cannot be read, so only its date says that it is older; ${cure}`)
  if (ownership !== undefined && (ownership.heir !== undefined || ownership.owner !== cloud))
    lines.push(
      `a cloud was restored since, and has no backup of its own yet, so this one may have what that restore has undone; ${cure}`
    )
  return lines
}
