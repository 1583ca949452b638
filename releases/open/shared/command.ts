/** Runs the command `distri`. */
import { Effect } from "effect"
import { execFile } from "node:child_process"
import * as fs from "node:fs"
import { findPackageJSON } from "node:module"
import * as path from "node:path"
import { promisify } from "node:util"
import { newFolder } from "../../../packages/harness/newFolder.ts"
import { readBackup } from "./documents.ts"

const manifest = findPackageJSON("distri", import.meta.url)!

export const commandFile = path.join(
  path.dirname(manifest),
  JSON.parse(fs.readFileSync(manifest, "utf8")).bin.distri
)

/** Runs the command with `--json`, and returns its lines. It has to succeed. */
export const distri = <Line = unknown>(args: ReadonlyArray<string>, key?: string) =>
  Effect.promise(async (): Promise<Array<Line>> => {
    const env = { ...process.env, DISTRI_KEY: key }
    const run = promisify(execFile)(process.execPath, [commandFile, ...args, "--json"], { env })
    const lines = (await run).stdout.split("\n").filter((line) => line !== "")
    return lines.map((line) => JSON.parse(line))
  })

/** Restores a storage into a new data folder. Returns that folder, and the restored database. */
export const restore = Effect.fnUntraced(function* (
  storage: string,
  flags: ReadonlyArray<string> = [],
  key?: string
) {
  const data = yield* newFolder
  yield* distri(["restore", storage, "--data", data, ...flags], key)
  return { data, backup: yield* readBackup(path.join(data, "restore.backup")) }
})
