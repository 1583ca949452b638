/** Proves that the runs of 0.1.0 go on through a rolling upgrade: `pnpm check handover`. See `--help`. */
import { DistriNode } from "@distri/node"
import { Effect, Latch } from "effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { complain, parsed, wholeOf } from "../../../harness/commandLine.ts"
import { newFolder } from "../../../harness/newFolder.ts"
import * as Postgres from "../../../harness/postgres/Postgres.ts"
import * as Records from "../../../harness/upgrade/Records.ts"
import * as Release from "../../../harness/upgrade/Release.ts"
import * as Report from "../../../harness/upgrade/Report.ts"
import { Tally } from "../../../harness/upgrade/Tally.ts"
import * as Handover from "./Handover.ts"

const help = `Upgrades three nodes of 0.1.0 to this checkout, one by one, while their workflows are under way.

  pnpm check handover [options]

  --runs N     how many runs wait all through the upgrade (1000)
  --seconds N  how long the load goes on after each replacement (10)
  --postgres   the cloud is on PostgreSQL, and its first node goes back once; default: the nodes have disks
  --back       the new nodes have "language: 3", and the cloud goes back to 0.1.0
  --help

The runs sleep, wait for a deferred, a job or a child, or are in a step. Short runs of the same kinds start all the
time, and their callers wait for them. One old node is killed by SIGKILL, and a new one while the runs are moved.

Judged: every call succeeds, and every run ends with the right result; no stored step begins again; the write of
each step takes effect once; no sleep ends early; the cloud switches to the journal, but not while it has an old
node. The status is 0 when all of it held, 1 when not, and 2 when the options are wrong.

0.1.0 comes from $DISTRI_DATA/releases, or else is built from its commit. Needs the npm registry.
`

const { values } = parsed({
  options: {
    runs: { type: "string", default: "1000" },
    seconds: { type: "string", default: "10" },
    postgres: { type: "boolean", default: false },
    back: { type: "boolean", default: false },
    help: { type: "boolean", default: false }
  }
})
if (values.help) {
  process.stdout.write(help)
  process.exit(0)
}
if (values.postgres && Postgres.installed === undefined)
  complain(`--postgres ${Postgres.notInstalled}`)

const options = {
  runs: wholeOf("runs", values.runs, 10),
  seconds: wholeOf("seconds", values.seconds, 0),
  isOnPostgres: values.postgres,
  goesBack: values.back
}
const say = (line: string) =>
  void process.stdout.write(`${process.uptime().toFixed(1).padStart(6)} s  ${line}\n`)

const programs = join(import.meta.dirname, "program")
/** The Effect with which 0.1.0 was released. */
const peers = ["effect", "@effect/platform-node", "@effect/sql-pg"].map((name) => `${name}@4.2.1`)
/** To see what else fails. */
const afterFailure = "3 seconds"

const program = Effect.gen(function* () {
  const packages = (yield* Records.packagesOf(Records.third, say))!
  const earlier = yield* Release.install([...packages, ...peers], yield* newFolder, programs)
  const later = Release.checkout(yield* newFolder, programs)
  const folder = mkdtempSync(join(tmpdir(), "distri-handover-"))
  const hasFailed = Latch.makeUnsafe()
  const tally = new Tally((failure) => {
    say(`FAILED: ${Report.describe(failure)}`)
    hasFailed.openUnsafe()
  })
  yield* Handover.run({ ...options, earlier, later, folder, tally, say }).pipe(
    // The tally has its cause.
    Effect.catchTag("NotWhole", () => Effect.void),
    Effect.raceFirst(Effect.andThen(hasFailed.await, Effect.sleep(afterFailure))),
    // Later failures are caused by stopping the processes.
    Effect.ensuring(Effect.sync(() => tally.close())),
    Effect.scoped
  )
  const { failures, rows } = tally
  const hasPassed = Report.hasPassed({ failures, rows })
  process.stdout.write(Report.render({ failures, rows, ...(!hasPassed && { folder }) }))
  if (hasPassed) rmSync(folder, { recursive: true })
  return hasPassed
})

DistriNode.runMain(
  Effect.map(Effect.scoped(program), (hasPassed) => process.exit(hasPassed ? 0 : 1))
)
