/** `pnpm check benchmarks`: shows that the benchmarks of the README still run. */
import { reportSkipped } from "@distri/harness/missingProgram"
import { exitWithHelp, parseFlags } from "../flags.ts"
import * as Harness from "../harness.ts"
import { formatTable } from "../summary.ts"
import { claims } from "./readme.ts"

const usage = `Runs each benchmark of the README, with its rival, at a tiny size. The figures mean nothing.

  pnpm check benchmarks

The exit status is 1 if a contender fails, and 77 if a rival is skipped because its server is not installed.
`

if (parseFlags({ options: { help: { type: "boolean" } } }).values.help) exitWithHelp(usage)

const failures = new Set<string>()
for (const { against, benchmarks } of claims)
  for (const { contenders, ...benchmark } of benchmarks) {
    const rival = contenders.find(([name]) => name.startsWith(against))!
    const tiny = { ...benchmark, loads: [2], warmUpRounds: 0, contenders: [contenders[0]!, rival] }
    const results = await Harness.measure(tiny, { rounds: 1, durationMs: 100, warmUpMaxMs: 0 })
    process.stdout.write(`${formatTable(tiny, results)}\n\n`)
    for (const { contender, error } of results)
      if (error?.startsWith("skipped, it is not installed"))
        reportSkipped(`${contender} is not installed`)
      else if (error !== undefined)
        failures.add(`FAILED: ${benchmark.name}, ${contender}: ${error}`)
  }
process.stdout.write(`${[...failures].join("\n") || "No benchmark has failed."}\n`)
process.exit(failures.size > 0 ? 1 : process.exitCode)
