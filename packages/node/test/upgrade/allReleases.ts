/**
 * Upgrades a cloud of an earlier release to this checkout and rolls it back, under load, as `pnpm check upgrade`
 * does: with data folders, and in memory with the `language` of that release.
 *
 *   pnpm test-release upgrade          the newest release, with data folders
 *   pnpm test-release upgrade --all    each release, in both ways
 *
 * A release comes from releases/RECORD/packages, here or in $DISTRI_DATA, or else is built from its commit. The first
 * release is checked only if it is there, and only with data folders.
 * Needs the npm registry. The exit status is 0 if every run passed. If a release is missing, the status is 77.
 */
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import { availableParallelism } from "node:os"
import { reportSkipped } from "../../../harness/missingProgram.ts"
import { newFolder } from "../../../harness/newFolder.ts"
import { withRepeats } from "../../../harness/repeats.ts"
import * as Records from "../../../harness/upgrade/Records.ts"
import * as Release from "../../../harness/upgrade/Release.ts"
import * as Report from "../../../harness/upgrade/Report.ts"
import * as Upgrade from "./Upgrade.ts"

const say = (line: string) => void process.stdout.write(`${line}\n`)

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
    needsDistinctVersions: name !== Records.latest.name,
    goesOn: false,
    keeps: false,
    say: (line) => say(`${label.padEnd(25)}${line}`)
  })
  say(`\n${label}:${Report.render(report)}`)
  if (!Report.hasPassed(report)) return yield* Effect.fail(new Error(`${label} has failed`))
}, turns.withPermit)

const skipped: Array<string> = []

const program = Effect.gen(function* () {
  const later = Release.checkout(yield* newFolder, Upgrade.programs)
  const check = Effect.fnUntraced(function* (record: Records.Record) {
    const packages = yield* Records.packagesOf(record, say)
    if (packages === undefined) return void skipped.push(record.name)
    const earlier = yield* Release.install(packages, yield* newFolder, Upgrade.programs)
    const modes = earlier.language === 1 || !withRepeats ? [true] : [false, true]
    yield* Effect.forEach(modes, (hasData) => upgrade(record.name, [earlier, later], hasData), {
      concurrency: "unbounded"
    })
  })
  const records = withRepeats ? Records.all : [Records.latest]
  yield* Effect.forEach(records, check, { concurrency: "unbounded" })
  if (skipped.length > 0) reportSkipped(`the packages of ${skipped.join(", ")} are missing`)
})

const stop = new AbortController()
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop.abort())
await Effect.runPromise(Effect.scoped(program), { signal: stop.signal }).catch(
  ({ message }: Error) => {
    process.stderr.write(`${message}\n`)
    process.exitCode = 1
  }
)
