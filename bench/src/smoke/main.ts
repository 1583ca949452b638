/** `pnpm check benchmarks`: shows that the benchmarks of the README, and `bench tpcc`, still run. */
import { reportSkipped } from "@distri/harness/missingProgram"
import type { Benchmark } from "../Benchmark.ts"
import { exitWithHelp, parseFlags } from "../flags.ts"
import * as Harness from "../harness.ts"
import { formatTable } from "../summary.ts"
import { measureTpcc } from "../tpcc/tpcc.ts"
import { claims } from "./readme.ts"

const usage = `Runs each benchmark of the README, with its rival, at a tiny size. Then runs the workload derived
from TPC-C on both engines, with its checks. The figures mean nothing.

  pnpm check benchmarks

The exit status is 1 if a contender fails, and 77 if a rival is skipped because its server is not installed.
`

if (parseFlags({ options: { help: { type: "boolean" } } }).values.help) exitWithHelp(usage)

const failures = new Set<string>()
const report = (benchmark: Benchmark, results: ReadonlyArray<Harness.Result>) => {
  process.stdout.write(`${formatTable(benchmark, results)}\n\n`)
  for (const { contender, error } of results)
    if (error?.startsWith("skipped, it is not installed"))
      reportSkipped(`${contender} is not installed`)
    else if (error !== undefined) failures.add(`FAILED: ${benchmark.name}, ${contender}: ${error}`)
}

for (const { against, benchmarks } of claims)
  for (const { contenders, ...benchmark } of benchmarks) {
    const rival = contenders.find(([name]) => name.startsWith(against))!
    const tiny = { ...benchmark, loads: [2], warmUpRounds: 0, contenders: [contenders[0]!, rival] }
    const results = await Harness.measure(tiny, { rounds: 1, durationMs: 100, warmUpMaxMs: 0 })
    report(tiny, results)
  }
for (const engine of ["embedded", "postgres"] as const) {
  const size = { nodes: 1, warehouses: 2, scale: 100, terminals: 4, latencyMs: 0 } as const
  const { benchmark, results } = await measureTpcc({
    ...size,
    engine,
    rounds: 2,
    turnMs: 300,
    warmUpMs: 0,
    isDistriOnly: engine === "postgres"
  })
  report(benchmark, results)
}
process.stdout.write(`${[...failures].join("\n") || "No benchmark has failed."}\n`)
process.exit(failures.size > 0 ? 1 : process.exitCode)
