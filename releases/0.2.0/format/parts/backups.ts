/** The scheduled backups in the folder `storage` of an archive. */
import { type Address, Backup, Client, StorageStats } from "distri"
import { Effect, Stream } from "effect"
import * as assert from "node:assert/strict"
import * as fs from "node:fs"
import * as path from "node:path"
import { patiently, same, settled } from "./calls.ts"

export const read = (folder: string, file: string) =>
  Backup.read(Stream.make(fs.readFileSync(path.join(folder, file))), file)

/** For make.ts: the backups, oldest first. */
export const list = (folder: string) =>
  Effect.forEach(fs.globSync("storage/backups/*.backup", { cwd: folder }).toSorted(), (file) =>
    Effect.map(read(folder, file), ({ version, digest, state }) => {
      same(`the language of ${file}`, state.language, 4)
      return { file, version, digest }
    })
  )

export type Stored = Effect.Success<ReturnType<typeof list>>

/** Each backup still verifies, with its digest. */
export const check = Effect.fnUntraced(function* (folder: string, stored: Stored) {
  for (const expected of stored) {
    const { version, digest } = yield* read(folder, expected.file)
    same("a backup", { file: expected.file, version, digest }, expected)
  }
})

/** Waits until one of these nodes knows of a verified backup that was begun after `sinceMs`. */
export const takenAfter = Effect.fnUntraced(function* (
  sinceMs: number,
  addresses: ReadonlyArray<Address.Address>
) {
  const { call } = yield* Client
  const reports = Effect.forEach(addresses, (node) =>
    call(StorageStats, undefined, { ...patiently, node })
  )
  const isNew = ({ backupAgeMs }: typeof StorageStats.successSchema.Type) =>
    typeof backupAgeMs === "number" && Date.now() - backupAgeMs > sinceMs
  const last = yield* settled(reports, (all) => all.some(isNew))
  assert.ok(last.some(isNew), `no backup was taken: ${JSON.stringify(last)}`)
})
