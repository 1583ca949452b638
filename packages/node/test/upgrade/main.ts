/** Proves a rolling upgrade from an earlier release, or a rolling restart: `pnpm check upgrade`. See `--help`. */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import * as Effect from "effect/Effect"
import * as Runtime from "effect/Runtime"
import { complain, parsed, wholeOf } from "../../../harness/commandLine.ts"
import { newFolder } from "../../../harness/newFolder.ts"
import * as Postgres from "../../../harness/postgres/Postgres.ts"
import * as Release from "../../../harness/upgrade/Release.ts"
import * as Report from "../../../harness/upgrade/Report.ts"
import * as Upgrade from "./Upgrade.ts"

const help = `Upgrades a cloud from an earlier release to this checkout, node by node, and back, under load.

  pnpm check upgrade [DIR] [options]

  DIR          the earlier release: its tarball of "distri", or a folder with its packages as .tgz files. npm
               installs it in a temporary folder. Default: none, and each node is restarted with this checkout
  --nodes N    how many nodes there are (3)
  --rounds N   how often all of it is done (1)
  --data       nodes keep their data on disk; default: in memory
  --postgres   the documents are in a PostgreSQL server of the check's own
  --seconds N  how long the load goes on before the first replacement, and after each (10)
  --timeout N  seconds that a call may take before it counts as failed (60); a busy machine is slow
  --only-up    ends once all nodes run this checkout
  --language2  also tries the operators that DIR lacks: they must name the older nodes, and work once none is
               left. Implies --only-up
  --language3  also tries an index on a large collection: it must name the older nodes. Once none is left, a
               mutation must enable language 3, and the index must be built. Implies --only-up
  --pinned     the new nodes have the option "language", with that of DIR. If that is 2, mutations then go on
               while all nodes are new
  --distinct   refuses to run unless DIR and this checkout have different versions
  --go-on      goes on after a failure; default: the run ends 3 s later
  --keep       keeps the temporary folder, with the logs and the data of the nodes
  --help

The nodes of the earlier release start on free ports of 127.0.0.1. A client of each release makes calls of
every kind all the time. From 0.1.0 on, those include mutations with keys, events and a live query. Before it,
a mutation and a live query are called while old and new nodes run side by side. One node after the other is
stopped by SIGTERM and started again, at the same address and with the same data, by this checkout ("new"), and
then in the same way by the earlier release ("old").

Judged: every call gets the right answer; no acknowledged write is lost, and none takes effect twice; a watch
sees each write, and a consumer each event; all nodes have the same state, and each reports the version of its
release; the cloud enables no language above 2 that DIR lacks. A call that names one node may be refused while
that node is being replaced. The status is 0 when all of it held, 1 when not, and 2 when the options are wrong.
Everything is ended on Ctrl-C.
`

const { positionals, values } = parsed({
  allowPositionals: true,
  options: {
    nodes: { type: "string", default: "3" },
    rounds: { type: "string", default: "1" },
    data: { type: "boolean", default: false },
    postgres: { type: "boolean", default: false },
    seconds: { type: "string", default: "10" },
    timeout: { type: "string", default: "60" },
    "only-up": { type: "boolean", default: false },
    language2: { type: "boolean", default: false },
    language3: { type: "boolean", default: false },
    pinned: { type: "boolean", default: false },
    distinct: { type: "boolean", default: false },
    "go-on": { type: "boolean", default: false },
    keep: { type: "boolean", default: false },
    help: { type: "boolean", default: false }
  }
})

if (values.help) {
  process.stdout.write(help)
  process.exit(0)
}
const [packages, ...more] = positionals
if (more.length > 0) complain(`one release is enough, not ${positionals.join(" and ")}`)
if (
  values.language3 &&
  (packages === undefined || values.language2 || values.pinned || values.rounds !== "1")
)
  complain(
    "--language3 needs an earlier release, and goes with none of --language2, --pinned and --rounds"
  )
if (values.postgres && (values.data || values.pinned))
  complain("--postgres goes with neither --data nor --pinned")
if (values.postgres && Postgres.installed === undefined)
  complain(`--postgres ${Postgres.notInstalled}`)
const tries = values.language3 ? 3 : values.language2 ? 2 : undefined

const say = (line: string) => void process.stdout.write(`${line}\n`)
const options = {
  nodes: wholeOf("nodes", values.nodes, 2),
  rounds: wholeOf("rounds", values.rounds, 1),
  seconds: wholeOf("seconds", values.seconds, 1),
  timeout: wholeOf("timeout", values.timeout, 1),
  hasData: values.data,
  onlyUp: values["only-up"] || tries !== undefined,
  tries,
  isPinned: values.pinned,
  needsDistinctVersions: values.distinct,
  goesOn: values["go-on"],
  keeps: values.keep,
  say
} as const

const install = Effect.fnUntraced(function* (from: string) {
  const found = yield* Release.packagesIn(from)
  say(`install ${from}`)
  const driver = values.postgres ? ["effect", "@effect/platform-node", "@effect/sql-pg"] : []
  const peers = driver.map((name) => `${name}@4.2.1`)
  return yield* Release.install([...found, ...peers], yield* newFolder, Upgrade.programs)
})

let status = 1
const program = Effect.gen(function* () {
  const earlier = packages === undefined ? undefined : yield* install(packages)
  return yield* Upgrade.run({
    ...options,
    earlier,
    postgres: values.postgres ? (yield* Postgres.start()).url : undefined,
    later: Release.checkout(yield* newFolder, Upgrade.programs)
  })
}).pipe(
  Effect.scoped,
  Effect.map((report) => {
    process.stdout.write(Report.render(report))
    status = Report.hasPassed(report) ? 0 : 1
  }),
  Effect.catchTag("NoRelease", ({ message }) => Effect.sync(() => complain(message)))
)

NodeRuntime.runMain(program, {
  teardown: (exit, onExit) =>
    exit._tag === "Success" ? onExit(status) : Runtime.defaultTeardown(exit, onExit)
})
