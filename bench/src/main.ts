/** `pnpm bench`: compares Distri with similar systems and with raw baselines. See `--help`. */
import { ab } from "./ab/ab.ts"
import { stages } from "./ab/stages.ts"
import { archive } from "./archive/archive.ts"
import { bulk, largestBulk } from "./bulk/bulk.ts"
import {
  cluster,
  jobs,
  queueBacklogs,
  queueLimits,
  queueSchedules,
  workflows
} from "./cluster/cluster.ts"
import { sleepingRuns } from "./cluster/sleepingRuns.ts"
import { compute } from "./compute/compute.ts"
import { conduit } from "./conduit/conduit.ts"
import { contention } from "./contention/contention.ts"
import { dashboard } from "./dashboard/dashboard.ts"
import { database } from "./database/database.ts"
import { day, sceneNames } from "./day/day.ts"
import { encrypt } from "./encrypt/encrypt.ts"
import { postgresClouds, postgresEngine } from "./engine/engine.ts"
import { files } from "./files/files.ts"
import { functions } from "./functions/functions.ts"
import { presence } from "./presence/presence.ts"
import { rules } from "./rules/rules.ts"
import { gateway } from "./gateway/gateway.ts"
import { exitWithHelp, integerOf, parseFlags } from "./flags.ts"
import * as Harness from "./harness.ts"
import { emptyNode, idle, idleCloud } from "./idle/idle.ts"
import { lists } from "./lists/lists.ts"
import { log } from "./log/log.ts"
import { query } from "./query/query.ts"
import { raft } from "./raft/raft.ts"
import { checkedRequest, request, tracedRequest } from "./request/request.ts"
import { search } from "./search/search.ts"
import { select } from "./select.ts"
import { nodeCounts } from "./site/Site.ts"
import { stream } from "./stream/stream.ts"
import * as Summary from "./summary.ts"
import { peer } from "./peer/peer.ts"
import { tlsBulk, tlsRequest } from "./tls/tls.ts"
import { tpcc } from "./tpcc/command.ts"
import { transfers } from "./transfers/transfers.ts"
import { vectors } from "./vectors/vectors.ts"

const usage = (benchmarkList: string) =>
  `Compares Distri with similar systems and with raw baselines.

  pnpm bench [options]
  pnpm bench A [options]     the same as --only A
  pnpm bench ab --help       compares checkouts by the processor time of a request, warm or cold
  pnpm bench stages --help   splits that time into stages
  pnpm bench tpcc --help     runs a workload derived from TPC-C, on Distri and in SQL

  --only A,B      benchmarks whose name starts with A or B; default: all, about an hour
  --tasks A,B     only these tasks, such as "one article,feed"
  --loads N,M     only these loads, such as 1,64
  --rivals A,B    beside Distri, only the contenders with A or B in their names, such as etcd,redis
  --distri-only   leaves out the other contenders
  --rounds N      measured rounds (3)
  --ms N          length of one run (1500)
  --warm-up N     seconds that one contender may take to warm up for one load (20)
  --clients N     clients of the benchmark idle (2500)
  --window N      seconds over which idle, idle-cloud and workflows-asleep count the processor time (20)
  --sleepers N    runs of the benchmark workflows-asleep (100000)
  --documents N   the largest collection of the benchmarks lists (1000000)
  --articles N    articles of the benchmark conduit-routes (100000)
  --rows N        documents of the benchmark postgres (3000000)
  --tickets N     tickets of the benchmark day (50000), which then takes a quarter of an hour
  --nodes N       of day: 1 or 3 (3)
  --engine NAME   of day: embedded or postgres (embedded)
  --steady N      seconds of the steady scene of day (60); 600 span several major garbage collections
  --scenes A,B    of day, after steady: ${sceneNames.join(", ")}
                  (all but heap, which writes a heap snapshot and splits it by owner)
  --busy-loops N  of day: throttles each scene with N busy loops (0); try 3 per core
  --against DIR   another checkout, which day compares with this one
  --profile DIR   writes CPU profiles of Distri's client and server to DIR
  --json          every median, minimum, maximum and ratio as JSON
  --help

Benchmarks:

${benchmarkList}

Client and server of each contender are separate processes. A benchmark may first warm up each
contender under each load, until its rate is steady. Then every round runs each contender once, in a
changing order. On a busy machine, many short rounds give more reliable ratios than a few long ones:
--rounds 15 --ms 300.

The tables show medians. A ratio says how many times better Distri is than the contender of that line:
below 1, Distri is worse. "CPU us" is the processor time of one operation in all processes; client,
server, broker, leader and other nodes are its parts.

A contender that is not installed is skipped, and its line says how to install it. The exit status is 1
if an option is wrong or the checks of day fail, else 0, whatever the figures are.
`

const [command, ...args] = process.argv.slice(2)
if (command === "ab" || command === "stages" || command === "tpcc") {
  await { ab, stages, tpcc }[command](args)
  process.exit()
}

const { values: flags } = parseFlags({
  args: command?.startsWith("-") === false ? ["--only", command, ...args] : process.argv.slice(2),
  options: {
    only: { type: "string", default: "" },
    tasks: { type: "string" },
    loads: { type: "string" },
    rivals: { type: "string" },
    "distri-only": { type: "boolean", default: false },
    rounds: { type: "string", default: "3" },
    ms: { type: "string", default: "1500" },
    "warm-up": { type: "string", default: "20" },
    clients: { type: "string", default: "2500" },
    window: { type: "string", default: "20" },
    sleepers: { type: "string", default: "100000" },
    documents: { type: "string", default: "1000000" },
    articles: { type: "string", default: "100000" },
    rows: { type: "string", default: "3000000" },
    tickets: { type: "string", default: "50000" },
    nodes: { type: "string", default: "3" },
    engine: { type: "string", default: "embedded" },
    steady: { type: "string", default: "60" },
    scenes: { type: "string" },
    "busy-loops": { type: "string", default: "0" },
    against: { type: "string" },
    json: { type: "boolean", default: false },
    profile: { type: "string" },
    help: { type: "boolean", default: false }
  }
})

const integerFlag = (
  name:
    | "rounds"
    | "ms"
    | "warm-up"
    | "clients"
    | "window"
    | "sleepers"
    | "documents"
    | "articles"
    | "rows"
    | "steady"
    | "busy-loops"
    | "tickets",
  minimum = 1
): number => integerOf(name, flags[name], minimum)

const options: Harness.Options = {
  rounds: integerFlag("rounds"),
  durationMs: integerFlag("ms"),
  warmUpMaxMs: integerFlag("warm-up", 0) * 1000,
  profileFolder: flags.profile
}
const windowMs = integerFlag("window") * 1000
const benchmarks = [
  encrypt,
  request,
  checkedRequest,
  tracedRequest,
  stream,
  idle({ clients: integerFlag("clients"), windowMs }),
  idleCloud({ windowMs }),
  emptyNode,
  bulk,
  largestBulk,
  files,
  tlsRequest,
  tlsBulk,
  ...gateway,
  dashboard,
  peer,
  ...database,
  ...query,
  ...functions,
  presence,
  ...rules,
  search,
  ...vectors,
  ...lists({ documents: integerFlag("documents", 1000) }),
  ...conduit({ articles: integerFlag("articles", 1000) }),
  ...nodeCounts.map((nodes) => transfers(nodes)),
  day({
    ...flags,
    scenes: flags.scenes,
    against: flags.against,
    busyLoops: integerFlag("busy-loops", 0),
    steadyMs: integerFlag("steady") * 1000,
    tickets: integerFlag("tickets", 1000)
  }),
  postgresEngine({ rows: integerFlag("rows", 1000) }),
  postgresClouds,
  ...raft,
  ...contention,
  cluster,
  workflows,
  sleepingRuns({ runs: integerFlag("sleepers"), windowMs }),
  jobs,
  queueLimits,
  ...queueBacklogs,
  ...queueSchedules,
  ...compute(options),
  ...archive(options),
  ...log
]

if (flags.help) {
  const lines = benchmarks.map(({ name, title }) => `  ${name.padEnd(24)}${title}`)
  exitWithHelp(usage(lines.join("\n")))
}

const rows: Array<Summary.Row> = []
for (const benchmark of select(benchmarks, flags)) {
  const contenders = flags["distri-only"] ? benchmark.contenders.slice(0, 1) : benchmark.contenders
  const results = await Harness.measure({ ...benchmark, contenders }, options)
  rows.push(...Summary.toRows(benchmark, results))
  if (benchmark.mustSucceed && results[0]!.error !== undefined) process.exitCode = 1
  if (!flags.json) process.stdout.write(`${Summary.formatTable(benchmark, results)}\n\n`)
}
if (flags.json) process.stdout.write(`${JSON.stringify(rows, null, 2)}\n`)
