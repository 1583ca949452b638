/** Keeps files and backups in a folder, for nodes on one machine. A put writes to `.partial`, syncs, and renames. */
import { Disk, DiskFailed } from "@distri/log/storage/Disk"
import { Storage, unlessSimulated } from "@distri/database/protocol/storage/Storage"
import {
  checkKey,
  isKey,
  isNotFound,
  StorageError
} from "@distri/database/protocol/storage/StorageError"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { randomUUID } from "node:crypto"
import { createReadStream } from "node:fs"
import * as fs from "node:fs/promises"
import * as path from "node:path"
import { folders } from "./devStorage.ts"
import * as NodeDisk from "./NodeDisk.ts"
import { countPassing } from "./process/passingBytes.ts"

/** The first put creates the folder. A backup on the disk of the nodes is lost with that disk. @category layers */
export const layer = (folder: string): Layer.Layer<Storage> => {
  if (typeof folder !== "string" || folder === "")
    throw new TypeError(`FolderStorage.layer takes a path: FolderStorage.layer("/srv/storage")`)
  const real = Disk.useSync((disk) => make(disk, path.resolve(folder)))
  const made = Layer.effect(Storage, unlessSimulated(Effect.provide(real, NodeDisk.layer)))
  folders.add(made)
  return made
}

const partial = ".partial"

const counted = Stream.map((chunk: Uint8Array) => (countPassing(chunk.length), chunk))

const make = (disk: Disk["Service"], root: string): Storage["Service"] => {
  const pathOf = (key: string) => Effect.map(checkKey(key), () => `${root}/${key}`)
  return {
    put: Effect.fnUntraced(function* (key, bytes) {
      const target = yield* pathOf(key)
      const temporary = `${root}/${partial}/${randomUUID()}`
      for (const each of [temporary, target]) yield* onDisk(disk.makeDirectory(path.dirname(each)))
      yield* Effect.addFinalizer(() => Effect.ignore(remove(temporary)))
      const file = yield* onDisk(disk.open(temporary, "create"))
      let size = 0
      yield* Stream.runForEach(counted(bytes), (chunk) =>
        Effect.map(onDisk(file.writeAt(size, chunk)), () => (size += chunk.length))
      )
      yield* onDisk(file.sync)
      yield* onDisk(disk.rename(temporary, target))
      yield* onDisk(disk.syncDirectory(path.dirname(target)))
    }, Effect.scoped),
    get: (key, { end, start } = { start: 0, end: Infinity }) =>
      Stream.unwrap(
        Effect.map(pathOf(key), (file) =>
          counted(
            Stream.fromAsyncIterable(createReadStream(file, { start, end: end - 1 }), errorOf)
          )
        )
      ),
    delete: (key) =>
      pathOf(key).pipe(
        Effect.tap(remove),
        Effect.flatMap((file) => onDisk(disk.syncDirectory(path.dirname(file)))),
        Effect.catchIf(isNotFound, () => Effect.void)
      ),
    list: (folder) =>
      Stream.unwrap(Effect.as(checkKey(folder), filesIn(root, folder))).pipe(
        Stream.filter(({ key }) => isKey(key))
      ),
    listFolders: (folder) =>
      Stream.unwrap(Effect.as(checkKey(folder), entriesIn(root, folder))).pipe(
        Stream.filter(({ key, stats }) => stats.isDirectory() && isKey(key)),
        Stream.map(({ key }) => key)
      ),
    canBeUnmounted: true,
    removeAbandoned: (beforeMs) =>
      Stream.runForEach(filesIn(root, partial), ({ key, modifiedMs }) =>
        modifiedMs < beforeMs ? remove(`${root}/${key}`) : Effect.void
      ).pipe(Effect.andThen(removeEmptyFolders(`${root}/log`, beforeMs, 2)))
  }
}

/** The log archive has a folder for each hour. A recent folder may be about to get its first file. */
const removeEmptyFolders = Effect.fnUntraced(function* (
  parent: string,
  beforeMs: number,
  depth: number
): Effect.fn.Return<void> {
  const entries = yield* Effect.orElseSucceed(
    attempt(() => fs.readdir(parent, { withFileTypes: true })),
    () => []
  )
  for (const { name } of entries.filter((entry) => entry.isDirectory())) {
    const folder = `${parent}/${name}`
    if (depth > 1) yield* removeEmptyFolders(folder, beforeMs, depth - 1)
    yield* attempt(() => fs.stat(folder)).pipe(
      Effect.flatMap(({ mtimeMs }) =>
        mtimeMs < beforeMs ? attempt(() => fs.rmdir(folder)) : Effect.void
      ),
      Effect.ignore
    )
  }
})

/** The folder may be missing, and a file may go while it is read. */
const entriesIn = (root: string, folder: string) =>
  Stream.fromEffect(attempt(() => fs.opendir(`${root}/${folder}`))).pipe(
    orNothing,
    Stream.flatMap((entries) => Stream.fromAsyncIterable(entries, errorOf)),
    Stream.flatMap(({ name }) =>
      orNothing(Stream.fromEffect(attempt(() => fs.stat(`${root}/${folder}/${name}`)))).pipe(
        Stream.map((stats) => ({ key: `${folder}/${name}`, stats }))
      )
    )
  )

const filesIn = (root: string, folder: string) =>
  entriesIn(root, folder).pipe(
    Stream.filter(({ stats }) => stats.isFile()),
    Stream.map(({ key, stats }) => ({ key, size: stats.size, modifiedMs: stats.mtimeMs }))
  )

const orNothing = <A>(stream: Stream.Stream<A, StorageError>) =>
  Stream.catchIf(stream, isNotFound, () => Stream.empty)

const errorOf = (error: unknown) => {
  const { code, message } = Object(error instanceof DiskFailed ? error.cause : error)
  if (code === "ENOENT") return new StorageError({ reason: "NotFound", issue: message })
  const issue = `the storage folder cannot be used (${message}); it needs room, and write access for the user of this process`
  return new StorageError({ reason: "Unavailable", issue })
}

const attempt = <A>(run: () => Promise<A>) => Effect.tryPromise({ try: run, catch: errorOf })

const remove = (file: string) => attempt(() => fs.rm(file, { force: true }))

const onDisk = <A, R>(effect: Effect.Effect<A, DiskFailed, R>) => Effect.mapError(effect, errorOf)
