/** Finds the packages of the earlier releases: in releases/RECORD/packages, here or in $DISTRI_DATA, or else by their commits. */
import * as Effect from "effect/Effect"
import { execFile } from "node:child_process"
import { existsSync, globSync } from "node:fs"
import { join, resolve } from "node:path"
import { pathToFileURL } from "node:url"
import { promisify } from "node:util"
import { newFolder } from "../newFolder.ts"

export interface Record {
  /** The record's folder in `releases`. */
  readonly name: string
  /** Its folder in $DISTRI_DATA/releases. From 0.2.0 on, the record itself contains the package. */
  readonly dataFolder?: string
  readonly commit?: string
}

export const third = {
  name: "0.1.0",
  dataFolder: "2026-12-27",
  commit: "77817488a2233e03dd85b436040ea8dcbce365bb"
}
export const lastWithoutLogArchive = { name: "0.3.0" }
export const latest = { name: "0.5.0" }
export const all: ReadonlyArray<Record> = [
  latest,
  { name: "0.4.0" },
  lastWithoutLogArchive,
  { name: "0.2.0" },
  third,
  {
    name: "0.0.0-fe3841e2",
    dataFolder: "2026-12-26",
    commit: "fe3841e2fefc65d86d26d5fd9139f9b37e9913cf"
  },
  { name: "0.0.0-998e452", dataFolder: "2026-12" }
]

const root = join(import.meta.dirname, "../../..")

type Say = (line: string) => void

/** npm builds a package that it fetches from git. A shallow clone lacks the commit, and fails here. */
const build = Effect.fnUntraced(function* (commit: string, say: Say) {
  say(`build the release of commit ${commit}`)
  const cwd = yield* newFolder
  const args = ["pack", "--loglevel=error", `git+${pathToFileURL(root)}#${commit}`]
  // Up to 0.3.0, the build script does nothing if npm inherits pnpm's user agent.
  const env = { ...process.env, npm_config_user_agent: undefined }
  yield* Effect.promise((signal) => promisify(execFile)("npm", args, { cwd, env, signal }))
  return cwd
})

/** Undefined if the release is neither stored nor can be built. */
export const packagesOf = Effect.fnUntraced(function* (record: Record, say: Say) {
  const { commit, name, dataFolder = name } = record
  const places = [
    join(root, "releases", name, "packages"),
    join(process.env["DISTRI_DATA"] ?? "data", "releases", dataFolder, "packages")
  ]
  const folder = places.find(existsSync) ?? (commit && (yield* build(commit, say)))
  if (folder === undefined) return void say(`left out: there is no ${places.at(-1)}`)
  return globSync("*.tgz", { cwd: folder }).map((file) => resolve(folder, file))
})
