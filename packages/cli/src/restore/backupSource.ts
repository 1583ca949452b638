/** Finds the backup that a command names: a file, one in a bucket, the newest of a storage (BK15), or a moment of its log. */
import { Backup, Storage } from "@distri/core"
import * as Ownership from "@distri/features/backup/pure/Ownership"
import * as StoredBackups from "@distri/features/backup/pure/StoredBackups"
import { tapChainRecord } from "@distri/features/backup/storageRecords"
import * as Archive from "@distri/features/backup/Archive"
import * as LogArchive from "@distri/features/backup/pure/LogArchive"
import * as StorageLocation from "@distri/node/StorageLocation"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { existsSync, statSync } from "node:fs"
import * as Files from "../terminal/Files.ts"
import { JsonFlag, note } from "../terminal/Output.ts"
import { failCommand, UserError } from "../terminal/Program.ts"
import * as Archived from "./archived.ts"

export const isInBucket = (location: string) => location.startsWith("s3:")

const isStorage = (location: string) =>
  isInBucket(location) || (existsSync(location) && statSync(location).isDirectory())

const toUserError = ({ message }: Error) => new UserError({ issue: message })

/** Opens a storage within the scope. `found` has its verified backups, the newest first. Fails if there is none. */
export const find = Effect.fnUntraced(function* (location: string) {
  const [, root = "", wanted] = /^(.+?)\/*(?:\/(backups\/[^/]+\.backup))?$/s.exec(location)!
  const layer = yield* StorageLocation.open(root).pipe(Effect.catch(failCommand))
  const storage = Context.get(yield* Layer.build(layer), Storage)
  const archive = yield* Archive.read(storage).pipe(
    Effect.flatMap((read) => Archive.withStarts(storage, read)),
    Effect.mapError(toUserError)
  )
  const found = LogArchive.backupsInHistory(archive).flatMap((backup) => {
    const key = StoredBackups.keysOf(backup.name).bytes
    const bytes = Stream.mapError(storage.get(key), toUserError)
    return backup.isVerified && (wanted ?? key) === key
      ? { ...backup, file: `${root}/${key}`, bytes }
      : []
  })
  const isNamed = wanted !== undefined
  const hasLog = !isNamed && archive.chains.length > 0
  if (found.length > 0 && !isNamed) yield* warnIfUnmarked(storage)
  if (found.length > 0) return { archive, found, hasLog, isNamed, storage }
  const cure =
    archive.backups.length > 0 && !archive.backups.some(({ isVerified }) => isVerified)
      ? "no backup has its empty file NAME.verified. If this is a copy of the storage, copy the empty files too"
      : "name a file, or the storage as the nodes have it (DISTRI_STORAGE)"
  return yield* failCommand(`there is no verified backup at ${location}; ${cure}`)
})

/** A copy of `backups` alone can be restored, so a missing mark only causes a warning (SO12). */
const warnIfUnmarked = Effect.fnUntraced(function* (storage: Storage["Service"]) {
  const marks = Stream.filter(storage.list("marks"), ({ key }) => key !== "marks/now")
  if (Option.isNone(yield* Effect.mapError(Stream.runHead(marks), toUserError)))
    yield* note(
      "this storage has no object in its folder marks, so it may be an incomplete copy that lacks later writes; if possible, restore from the storage that the nodes have used"
    )
})

/** For a listing. A restore needs no such search, because its replay notices a missing segment. */
export const findWithHoles = Effect.fnUntraced(function* (location: string) {
  const opened = yield* find(location)
  const searched = Archive.withHoles(opened.storage, opened.archive)
  return { ...opened, archive: yield* Effect.mapError(searched, toUserError) }
})

/** If the newest backup of a storage is damaged, names the one before it. */
export const orEarlier = <A, E, R>(restore: Effect.Effect<A, E, R>, location: string) =>
  Effect.tapError(
    restore,
    Effect.fnUntraced(function* (error: E) {
      if (!(error instanceof Backup.BackupError) || !isStorage(location)) return
      const [, earlier] = (yield* Effect.scoped(find(location))).found
      if (earlier) yield* failCommand(`${error.message}\nthe backup before it is ${earlier.file}`)
    })
  )

const onPostgres = "On PostgreSQL, use the server's own point-in-time recovery"

/** `flag` is the one that needs the log. */
export const findWithLog = Effect.fnUntraced(function* (location: string, flag: string) {
  const opened = isStorage(location) ? yield* find(location) : undefined
  if (opened?.hasLog) return opened
  return yield* failCommand(
    opened === undefined || opened.isNamed
      ? `--${flag} needs a storage, since a backup file has only one moment; name the folder or bucket in DISTRI_STORAGE. ${onPostgres}`
      : `--${flag} needs an archived log, and this storage has only backups, which "distri restore ${location}" lists. To archive the log from now on, set backup.continuous. ${onPostgres}`
  )
})

export interface Source {
  /** Its name in messages. */
  readonly file: string
  readonly size: number | undefined
  readonly bytes: Files.Bytes
  /** `pinned` has the flags for the same state. `isMoving`: the given flags may mean a later one next time. */
  readonly replayed?: { readonly path: string; readonly pinned: string; readonly isMoving: boolean }
}

const lacksLog =
  "the cloud of this backup has used continuous backup, but this storage has nothing in its folder log. Unless that option was turned off, the storage is an incomplete copy that lacks later writes"

/** Says which backup or moment it takes from a storage. The bytes can be read within the scope. */
export const open = Effect.fnUntraced(
  function* (
    location: string,
    { at, history }: Record<keyof typeof Archived.flags, string | undefined>
  ) {
    const moment = yield* Archived.parseMoment("at", at)
    const flag = moment !== undefined ? "at" : history !== undefined ? "history" : undefined
    if (flag === undefined && !isStorage(location))
      return { file: location, size: yield* Files.sizeOf(location), bytes: Files.read(location) }
    const opened = flag === undefined ? yield* find(location) : yield* findWithLog(location, flag)
    const { archive, found, hasLog, isNamed } = opened
    const target = hasLog ? yield* Archived.findTarget(opened, "at", moment, history) : undefined
    // A backup from after the log's end is streamed: the cloud may have moved to PostgreSQL, and outgrown the memory.
    const isNewestBackup =
      flag === undefined &&
      target?.range.chain === undefined &&
      target?.range.bases[0]?.name === found[0]!.name
    if (target === undefined || isNewestBackup) {
      if (!isNamed) yield* Effect.forEach(explain(found, archive.ownership), note)
      yield* Effect.forEach(Archived.historiesBeside(opened, found[0]!.name), note)
      if (isNamed || hasLog) return found[0]!
      const warn = Effect.provideService(note(lacksLog), JsonFlag, yield* JsonFlag)
      return { ...found[0]!, bytes: tapChainRecord(found[0]!.bytes, warn) }
    }
    const { path, pinned } = yield* Archived.toFile(opened, target)
    const isMoving = moment === undefined || "isRelative" in moment
    const size = yield* Files.sizeOf(path)
    return { file: location, size, bytes: Files.read(path), replayed: { path, pinned, isMoving } }
  },
  (effect) => Effect.map(effect, (source): Source => source)
)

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
