/** `pnpm bench tpcc`: reads the flags, runs the workload derived from TPC-C, and prints its table. */
import { mkdirSync } from "node:fs"
import { exitWithError, exitWithHelp, integerOf, oneOf, parseFlags } from "../flags.ts"
import { formatTable, toRows } from "../summary.ts"
import { measureTpcc } from "./tpcc.ts"

const usage = `Runs a workload derived from TPC-C on Distri, and on a Node.js server with SQL and PostgreSQL.
The results are not TPC-C results: nothing is audited, terminals have no keying or think times, and
Delivery is not deferred.

  pnpm bench tpcc [options]

  --engine NAME    embedded or postgres (embedded)
  --nodes N        1 or 3 (1); three embedded nodes are compared with PostgreSQL and two standbys
  --warehouses N   each has about 500,000 rows (1)
  --scale N        divides the numbers of items, customers and orders by N (1)
  --terminals N    concurrent callers (32)
  --rounds N       measured turns of each side (4)
  --seconds N      length of one turn (15)
  --warm-up N      seconds that each side runs before its first turn (15)
  --busy-loops N   repeats each turn beside N busy loops, for the rows "throttled" (0); try 3 per core
  --latency-ms N   delays each request to PostgreSQL by at least N ms, on both sides (0)
  --cache-mib N    size of each node's cache, with --engine postgres (the engine's default, 256)
  --against DIR    another checkout, whose nodes take turns with those of this checkout
  --distri-only    leaves out the SQL side
  --profile DIR    writes a CPU profile of each turn of this checkout's nodes to DIR; this slows them
  --json           every figure and ratio as JSON
  --help

The sides run in turns, and a side's servers are suspended outside its turns. After the last turn,
they are killed with SIGKILL and restarted. Then every row is checked against the twelve consistency
conditions, the stock, and the transactions that were acknowledged.

A ratio says how many times better Distri is than the side to its left: below 1, Distri is worse.
CPU and memory cover all servers of a side, without the operating system's page cache. A faster side
adds more rows, so compare memory and restart time per row.

It needs Linux. The exit status is 0 only if all sides run, no call fails, and all checks pass.
`

export const tpcc = async (args: ReadonlyArray<string>): Promise<void> => {
  const { values: flags } = parseFlags({
    args: [...args],
    options: {
      engine: { type: "string", default: "embedded" },
      nodes: { type: "string", default: "1" },
      warehouses: { type: "string", default: "1" },
      scale: { type: "string", default: "1" },
      terminals: { type: "string", default: "32" },
      rounds: { type: "string", default: "4" },
      seconds: { type: "string", default: "15" },
      "warm-up": { type: "string", default: "15" },
      "busy-loops": { type: "string", default: "0" },
      "latency-ms": { type: "string", default: "0" },
      "cache-mib": { type: "string" },
      against: { type: "string" },
      "distri-only": { type: "boolean", default: false },
      profile: { type: "string" },
      json: { type: "boolean", default: false },
      help: { type: "boolean", default: false }
    }
  })
  if (flags.help) exitWithHelp(usage)
  const engine = oneOf("engine", flags.engine, ["embedded", "postgres"])
  const cache = flags["cache-mib"]
  if (cache !== undefined && engine !== "postgres")
    exitWithError("--cache-mib needs --engine postgres")
  if (flags.profile !== undefined) mkdirSync(flags.profile, { recursive: true })

  const { benchmark, results } = await measureTpcc({
    engine,
    nodes: oneOf("nodes", flags.nodes, ["1", "3"]) === "1" ? 1 : 3,
    warehouses: integerOf("warehouses", flags.warehouses),
    scale: integerOf("scale", flags.scale),
    terminals: integerOf("terminals", flags.terminals),
    rounds: integerOf("rounds", flags.rounds),
    turnMs: integerOf("seconds", flags.seconds) * 1000,
    warmUpMs: integerOf("warm-up", flags["warm-up"], 0) * 1000,
    busyLoops: integerOf("busy-loops", flags["busy-loops"], 0),
    latencyMs: integerOf("latency-ms", flags["latency-ms"], 0),
    cacheBytes: cache === undefined ? undefined : integerOf("cache-mib", cache) * 2 ** 20,
    against: flags.against,
    isDistriOnly: flags["distri-only"],
    profileFolder: flags.profile
  })
  const output = flags.json
    ? JSON.stringify(toRows(benchmark, results), null, 2)
    : formatTable(benchmark, results)
  process.stdout.write(`${output}\n`)
  const failures = results.flatMap(({ contender, error }) =>
    error === undefined ? [] : `FAILED: ${contender}: ${error}`
  )
  process.stderr.write(`${failures.join("\n") || "All checks passed."}\n`)
  if (failures.length > 0) process.exitCode = 1
}
