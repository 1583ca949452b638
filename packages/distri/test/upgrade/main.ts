/** Proves a rolling upgrade from the previous release, and its rollback: `pnpm check upgrade`. See `--help`. */
import * as Effect from "effect/Effect"
import { complain, parsed, wholeOf } from "../../../harness/commandLine.ts"
import { reportSkipped } from "../../../harness/missingProgram.ts"
import { newFolder } from "../../../harness/newFolder.ts"
import * as Postgres from "../../../harness/postgres/Postgres.ts"
import * as Release from "../../../harness/upgrade/Release.ts"
import * as Report from "../../../harness/upgrade/Report.ts"
import { runCheck } from "../../../harness/verdict.ts"
import * as Upgrade from "./Upgrade.ts"

const help = `Upgrades a cloud from the package in releases/previous to this checkout, node by node, and back, under load.
Needs the npm registry.

  pnpm check upgrade [STORE...] [options]

  STORE        where the nodes keep their data, with one run for each: "folders", "postgres" (a server of the
               check's own) or "memory". Default: folders and postgres
  --all        all three
  --nodes N    how many nodes there are (3)
  --rounds N   how often the cloud is upgraded and rolled back (1)
  --seconds N  how long the load goes on before the first replacement, and after each (10)
  --timeout N  seconds that a call may take before it counts as failed (60); a busy machine is slow
  --go-on      goes on after a failure; default: the run ends 3 s later
  --keep       keeps the temporary folder, with the logs and the data of the nodes
  --help

The nodes of the previous release start on free ports of 127.0.0.1. A client of each release makes calls of
every kind all the time: services, documents, transactions, mutations, live queries, events, jobs and workflows.
One node after the other is stopped by SIGTERM and started again, at the same address and with the same data,
by this checkout ("new"), and then in the same way by the previous release ("old").

Judged: every call gets the right answer; no acknowledged write is lost, and none takes effect twice; a watch
sees each write, and a consumer each event; each job and each step of a workflow commits once; all nodes have
the same state. A call that names one node may be refused while that node is being replaced. The status is 0
when all of it held, 1 when not, 2 when the options are wrong, and 77 when PostgreSQL is not installed.
`

const { positionals, values } = parsed({
  allowPositionals: true,
  options: {
    all: { type: "boolean", default: false },
    nodes: { type: "string", default: "3" },
    rounds: { type: "string", default: "1" },
    seconds: { type: "string", default: "10" },
    timeout: { type: "string", default: "60" },
    "go-on": { type: "boolean", default: false },
    keep: { type: "boolean", default: false },
    help: { type: "boolean", default: false }
  }
})

if (values.help) {
  process.stdout.write(help)
  process.exit(0)
}

const allStores = ["folders", "postgres", "memory"]
for (const store of positionals)
  if (!allStores.includes(store))
    complain(`there is no store "${store}"; choose from ${allStores.join(", ")}`)
const named = positionals.length > 0 ? positionals : ["folders", "postgres"]
const wanted = values.all ? allStores : named

const options = {
  nodes: wholeOf("nodes", values.nodes, 2),
  rounds: wholeOf("rounds", values.rounds, 1),
  seconds: wholeOf("seconds", values.seconds, 1),
  timeout: wholeOf("timeout", values.timeout, 1),
  goesOn: values["go-on"],
  keeps: values.keep
}

const stores = wanted.filter((store) => store !== "postgres" || Postgres.installed !== undefined)
if (stores.length < wanted.length) {
  const reason = `the store postgres ${Postgres.notInstalled}`
  if (process.env["CI"]) throw new Error(`CI is set, so nothing is skipped, but ${reason}`)
  reportSkipped(reason)
  if (stores.length === 0) process.exit()
}

const upgrade = Effect.fnUntraced(function* (
  store: string,
  releases: Pick<Upgrade.Options, "earlier" | "later">
) {
  const report = yield* Upgrade.run({
    ...options,
    ...releases,
    hasData: store === "folders",
    postgres: store === "postgres" ? (yield* Postgres.start()).url : undefined,
    say: (line) => void process.stdout.write(`${store.padEnd(9)}${line}\n`)
  })
  process.stdout.write(`\n${store}:${Report.render(report)}\n`)
  if (!Report.hasPassed(report)) return yield* Effect.fail(`the upgrade with the store ${store}`)
}, Effect.scoped)

Effect.gen(function* () {
  const earlier = yield* Release.installPrevious(yield* newFolder, Upgrade.programs)
  const later = Release.checkout(yield* newFolder, Upgrade.programs)
  for (const store of stores) yield* upgrade(store, { earlier, later })
  return `the upgrade from ${earlier.version} and its rollback, with the stores ${stores.join(", ")}`
}).pipe(Effect.scoped, runCheck)
