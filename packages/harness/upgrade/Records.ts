/** Finds the packages of the earlier releases: in releases/RECORD/packages, here or in $DISTRI_DATA, or else by their commits. */
import * as Effect from "effect/Effect"
import { execFile } from "node:child_process"
import { existsSync, globSync } from "node:fs"
import { join, resolve } from "node:path"
import { pathToFileURL } from "node:url"
import { promisify } from "node:util"
import { newFolder } from "../newFolder.ts"

export interface Record {
  readonly name: string
  readonly commit?: string
}

/** Release 0.1.0. */
export const third = { name: "2026-12-27", commit: "77817488a2233e03dd85b436040ea8dcbce365bb" }
/** Release 0.3.0. From 0.2.0 on, a record has its package. */
export const latest = { name: "2026-12-31" }
export const all: ReadonlyArray<Record> = [
  latest,
  { name: "2026-12-30" },
  third,
  { name: "2026-12-26", commit: "fe3841e2fefc65d86d26d5fd9139f9b37e9913cf" },
  { name: "2026-12" }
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
export const packagesOf = Effect.fnUntraced(function* ({ commit, name }: Record, say: Say) {
  const places = [root, process.env["DISTRI_DATA"] ?? "data"].map((place) =>
    join(place, "releases", name, "packages")
  )
  const folder = places.find(existsSync) ?? (commit && (yield* build(commit, say)))
  if (folder === undefined) return void say(`left out: there is no ${places.at(-1)}`)
  return globSync("*.tgz", { cwd: folder }).map((file) => resolve(folder, file))
})
