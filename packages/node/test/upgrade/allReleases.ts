/**
 * Upgrades a cloud of each earlier release to this checkout and rolls it back, under load, as `pnpm check-upgrade`
 * does: once in memory with the `language` of that release, and once with data folders and without that option.
 *
 *   pnpm test-release upgrade
 *
 * A release comes from $DISTRI_DATA/releases/RECORD/packages, or else is built from its commit. The first
 * release is checked only if it is there, and only with data folders.
 * Needs the npm registry. The exit status is 0 if every run passed.
 */
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import { execFile } from "node:child_process"
import { existsSync, globSync } from "node:fs"
import { availableParallelism } from "node:os"
import { join, resolve } from "node:path"
import { pathToFileURL } from "node:url"
import { promisify } from "node:util"
import { newFolder } from "../../../harness/newFolder.ts"
import * as Release from "./Release.ts"
import * as Report from "./Report.ts"
import * as Upgrade from "./Upgrade.ts"

const records = [
  { name: "2026-12-27", commit: "77817488a2233e03dd85b436040ea8dcbce365bb" },
  { name: "2026-12-26", commit: "fe3841e2fefc65d86d26d5fd9139f9b37e9913cf" },
  { name: "2026-12" }
]
const root = join(import.meta.dirname, "../../../..")
const say = (line: string) => void process.stdout.write(`${line}\n`)

/** npm builds a package that it fetches from git. A shallow clone lacks the commit, and fails here. */
const build = Effect.fnUntraced(function* (commit: string) {
  say(`build the release of commit ${commit}`)
  const cwd = yield* newFolder
  const args = ["pack", "--loglevel=error", `git+${pathToFileURL(root)}#${commit}`]
  yield* Effect.promise((signal) => promisify(execFile)("npm", args, { cwd, signal }))
  return cwd
})

/** Undefined if the release is neither stored nor can be built. */
const install = Effect.fnUntraced(function* ({ commit, name }: (typeof records)[number]) {
  const stored = join(process.env["DISTRI_DATA"] ?? "data", "releases", name, "packages")
  const folder = existsSync(stored) ? stored : commit && (yield* build(commit))
  if (folder === undefined) return say(`left out: there is no ${stored}`)
  const packages = globSync("*.tgz", { cwd: folder }).map((file) => resolve(folder, file))
  return yield* Release.install(packages, yield* newFolder)
})

/** A run keeps two cores busy. On fewer, its nodes start more slowly, and nothing is gained. */
const turns = Semaphore.makeUnsafe(Math.max(1, Math.floor(availableParallelism() / 2)))

const upgrade = Effect.fnUntraced(function* (
  name: string,
  [earlier, later]: readonly [Release.Release, Release.Release],
  hasData: boolean
) {
  const label = `${name} ${hasData ? "with data" : "in memory"}`
  const report = yield* Upgrade.run({
    earlier,
    later,
    nodes: 3,
    rounds: 1,
    seconds: 1,
    timeout: 60,
    hasData,
    onlyUp: false,
    isPinned: !hasData,
    // The checkout has the version of the latest release until the next one is prepared.
    needsDistinctVersions: name !== records[0]!.name,
    goesOn: false,
    keeps: false,
    say: (line) => say(`${label.padEnd(20)}${line}`)
  })
  say(`\n${label}:${Report.render(report)}`)
  if (!Report.hasPassed(report)) return yield* Effect.fail(new Error(`${label} has failed`))
}, turns.withPermit)

const program = Effect.gen(function* () {
  const later = Release.checkout(yield* newFolder)
  const check = Effect.fnUntraced(function* (record: (typeof records)[number]) {
    const earlier = yield* install(record)
    if (earlier === undefined) return
    const modes = earlier.language === 1 ? [true] : [false, true]
    yield* Effect.forEach(modes, (hasData) => upgrade(record.name, [earlier, later], hasData), {
      concurrency: "unbounded"
    })
  })
  yield* Effect.forEach(records, check, { concurrency: "unbounded" })
})

const stop = new AbortController()
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop.abort())
await Effect.runPromise(Effect.scoped(program), { signal: stop.signal }).catch(
  ({ message }: Error) => {
    process.stderr.write(`${message}\n`)
    process.exitCode = 1
  }
)
