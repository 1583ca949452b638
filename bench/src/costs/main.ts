/** `pnpm check costs`: counts the work of requests and of idle nodes, and compares it with `budgets.json`. */
import { spawnSync } from "node:child_process"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { exitWithError, exitWithHelp, integerOf, parseFlags } from "../flags.ts"
import { alignColumns } from "../summary.ts"
import { type Costs, findProblems } from "./budgets.ts"

const usage = `Counts the work of one request, and of an idle minute, in the simulator. Nothing is timed.

  pnpm check costs [options]

  --update           writes the counts to bench/src/costs/budgets.json
  --checkout FOLDER  counts another installed checkout against the budgets of this one
  --seed N           of the random numbers, such as those of placement (1)
  --help

Each count is the sum over the caller and all nodes, followed by its ratio to the budget:

  bytes           allocated on the heap, without V8's optimizing compilers
  function calls  in Distri and Effect
  Effect steps    operations of fibers
  store calls     function calls in packages/store, which also copies, compares and hashes values
  store reads     lookups and scans in the store's trees
  live runs       runs of the guards and handlers of live queries
  messages        frames sent
  sent bytes      in those frames
  wake-ups        timers that fire on a node
  promoted bytes  moved to the old generation, whether or not they are still needed

The exit status is 1 if a count is a tenth above its budget, or a fifth below.
`

const root = join(import.meta.dirname, "../../..")
const budgetsPath = join(import.meta.dirname, "budgets.json")

/** What V8 optimizes or discards, and when it collects, would otherwise depend on the machine and its load. */
const v8Flags = [
  "--expose-gc",
  "--no-turbofan",
  "--no-maglev",
  "--no-flush-bytecode",
  "--no-allocation-site-pretenuring",
  "--single-threaded-gc",
  "--no-incremental-marking",
  "--min-semi-space-size=32",
  "--max-semi-space-size=32",
  "--initial-old-space-size=1024",
  "--max-old-space-size=2048"
]

const measure = (checkout: string, seed: number): Costs => {
  if (!existsSync(join(checkout, "packages/distri/node_modules")))
    exitWithError(`${checkout} is not an installed checkout of Distri`)
  const hooks = ["../../../packages/harness/resolveOnce.js", "../useCheckout.ts"]
  const imports = hooks.map((path) => `--import=${new URL(path, import.meta.url)}`)
  const { status, stdout } = spawnSync(
    process.execPath,
    [...v8Flags, ...imports, join(import.meta.dirname, "scenarios.ts"), String(seed)],
    {
      // No other variable may configure the nodes or Node.js.
      env: {
        BENCH_CHECKOUT: checkout,
        NODE_COMPILE_CACHE: join(root, "node_modules/.cache/compile")
      },
      stdio: ["ignore", "pipe", "inherit"],
      encoding: "utf8"
    }
  )
  return status === 0 ? JSON.parse(stdout) : exitWithError("the scenarios have failed")
}

const formatTable = (costs: Costs, budgets: Costs) => {
  const names = [...new Set(Object.values(costs).flatMap(Object.keys))]
  const lines = Object.entries(costs).map(([scenario, counts]) => [
    scenario,
    ...Object.entries(counts).flatMap(([name, count]) => {
      const budget = budgets[scenario]?.[name]
      return [count.toLocaleString("en"), budget ? `${(count / budget).toFixed(2)}x` : ""]
    })
  ])
  return alignColumns([["", ...names.flatMap((name) => [name, ""])], ...lines])
}

const { values: flags } = parseFlags({
  options: {
    update: { type: "boolean" },
    checkout: { type: "string", default: root },
    seed: { type: "string", default: "1" },
    help: { type: "boolean" }
  }
})
if (flags.help) exitWithHelp(usage)

const budgets: Costs = JSON.parse(readFileSync(budgetsPath, "utf8"))
const costs = measure(resolve(flags.checkout), integerOf("seed", flags.seed))
const problems = findProblems(costs, budgets)
process.stdout.write(`${formatTable(costs, budgets)}\n\n`)
if (flags.update) {
  writeFileSync(budgetsPath, `${JSON.stringify(costs, null, 2)}\n`)
  process.stdout.write("These counts are now the budgets.\n")
} else if (problems.length > 0) {
  process.stdout.write(
    `${problems.join("\n")}\n\nFAILED. If the change is intended, run: pnpm check costs --update\n`
  )
  process.exitCode = 1
} else process.stdout.write("All counts are within their budgets.\n")
