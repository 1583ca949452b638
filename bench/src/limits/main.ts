/**
 * Runs operations at the database's limits, and prints the longest step (event loop stall) that each causes:
 * `pnpm check limits [SCENARIO ...]`. Fails if a step takes over 200 ms of CPU time, excluding garbage
 * collection.
 */
import * as Effect from "effect/Effect"
import { setTimeout as sleep } from "node:timers/promises"
import { StatsService } from "@distri/features/monitoring/StatsService"
import * as Cloud from "../log/Cloud.ts"
import * as Programs from "../programs.ts"
import { nodeProgram, takeLongestStep } from "./longestStep.ts"
import type { Scenario } from "./operations.ts"
import { scenarios } from "./scenarios.ts"

const stepMaxMs = 200
const operationTimeoutMs = 900_000

const print = (line: string) => process.stdout.write(`${line}\n`)
const printRow = (label: string, ...cells: ReadonlyArray<string>) =>
  print(label.padEnd(66) + cells.map((cell) => cell.padStart(10)).join(""))

/** Runs the scenario's operations, restarts the node, and adds a second. Returns the longest step in ms. */
const runScenario = async (scenario: Scenario): Promise<number> => {
  const nodes = await Cloud.start(1, "disk", { program: nodeProgram })
  const restart = Effect.promise(async () => {
    await Programs.kill(nodes[0]!.child, "SIGKILL")
    nodes[0] = await nodes[0]!.restart()
  })
  const join = Effect.promise(async () => {
    nodes.push(...(await Cloud.start(1, "disk", { program: nodeProgram, running: nodes })))
  })
  const [client, ...watchers] = await Promise.all(
    Array.from({ length: 4 }, () => Cloud.connect(nodes))
  )
  let versionBeforeRestart = 0
  const recordVersion = Effect.map(
    client!.call(StatsService, undefined),
    (stats) => (versionBeforeRestart = stats.version)
  )
  // A node may report that it is ready while it is still catching up.
  const awaitCaughtUp = Effect.promise(() =>
    Cloud.awaitCaughtUp(client!, nodes.at(-1)!, { version: versionBeforeRestart })
  )
  const operations: ReturnType<Scenario> = {
    ...scenario(client!, watchers),
    "the node restarts": Effect.all([recordVersion, restart, awaitCaughtUp]),
    "a second node joins": Effect.andThen(join, awaitCaughtUp)
  }
  let longestStepMs = 0
  // Discard the steps of the startup.
  await takeLongestStep(nodes)
  for (const [label, operation] of Object.entries(operations)) {
    const startMs = performance.now()
    const timeout = sleep(operationTimeoutMs, "timeout", { ref: false })
    const outcome = await Promise.race([Effect.runPromise(operation), timeout])
    if (outcome === "timeout")
      throw new Error(`"${label}" took over ${operationTimeoutMs / 1000} s`)
    const elapsedMs = performance.now() - startMs
    const { ms: stepMs, withGcMs } = await takeLongestStep(nodes)
    printRow(`  ${label}`, ...[stepMs, withGcMs, elapsedMs].map((ms) => ms.toFixed(0)))
    longestStepMs = Math.max(longestStepMs, stepMs)
  }
  return longestStepMs
}

const scenarioNames = Object.keys(scenarios)
const names = process.argv.length > 2 ? process.argv.slice(2) : scenarioNames
if (!names.every((name) => scenarioNames.includes(name))) {
  print(`pnpm check limits [${scenarioNames.join(" | ")}] ...`)
  print(`Takes a node to the limits of the database. Fails if one step takes over ${stepMaxMs} ms.`)
  process.exit(names.includes("--help") ? 0 : 2)
}
let overallLongestMs = 0
for (const name of names) {
  printRow(name, "step, ms", "with GC", "elapsed")
  const longestStepMs = await runScenario(scenarios[name]!).finally(Programs.stopAll)
  overallLongestMs = Math.max(overallLongestMs, longestStepMs)
}
print(`longest step: ${overallLongestMs.toFixed(0)} ms of ${stepMaxMs} allowed`)
process.exit(overallLongestMs > stepMaxMs ? 1 : 0)
