/** The operator's reads, writes and restores. They use only the public API. */
import { Backup, Client, StorageStats } from "distri"
import type { Fields } from "distri/store"
import { Effect, Stream } from "effect"
import { execFileSync } from "node:child_process"
import * as fs from "node:fs"
import * as path from "node:path"
import { distri } from "../api/command.ts"
import { patiently, reaches, temporaryFolder } from "../api/support.ts"

/** Returns a new folder that contains the named parts of the archive. */
export const unpack = (archive: string, ...parts: ReadonlyArray<"data" | "storage">) => {
  const folder = temporaryFolder()
  execFileSync("tar", ["--no-same-owner", "-xzf", archive, "-C", folder, ...parts])
  return folder
}

export const add = (collection: string, document: Fields) =>
  Client.use(({ documents }) =>
    documents.execute({ _tag: "AddDocument", collection, document }, patiently)
  )

/** The documents as they are stored, without pending upgrades or cascades. */
export const storedIn = Effect.fnUntraced(function* (collection: string) {
  const { documents } = yield* Client
  const { found } = yield* documents.read({ collection, sort: [["_id", 1]] }, patiently)
  return found.map(({ document }) => document)
})

export const describeMembers = Client.use(({ documents }) =>
  documents.describe!("members", patiently)
)

/** Waits until the storage contains every write. */
export const archived = reaches(
  Client.use(({ call }) => call(StorageStats, undefined, patiently)),
  { archiveLagMs: 0, restorable: { toMs: Number } }
)

/** Restores the storage of `folder` into an empty data folder, and returns the restored database. */
export const restore = Effect.fnUntraced(function* (
  folder: string,
  flags: ReadonlyArray<string>,
  data: string = temporaryFolder()
) {
  yield* Effect.promise(() =>
    distri(["restore", path.join(folder, "storage"), "--data", data, ...flags])
  )
  return yield* Backup.read(Stream.make(fs.readFileSync(path.join(data, "restore.backup"))))
})

export const at = (history: string, version: number) => [
  "--history",
  history,
  "--at",
  `v${version}`
]

export const documentsOf = ({ collections }: Backup.Backup, collection: string) =>
  Stream.runCollect(collections.find(({ name }) => name === collection)!.documents)
