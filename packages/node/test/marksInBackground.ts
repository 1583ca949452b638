/** Prints V8's trace of a major collection with the settings of a busy process, and a new thread's random number. */
import { constants, PerformanceObserver } from "node:perf_hooks"
import { Worker } from "node:worker_threads"
import { apply } from "../src/internal/majorCollections.ts"
import { setFlag } from "../src/internal/v8Flags.ts"

apply({ isBusy: true, growthPercent: 10 })
setFlag("trace-incremental-marking")
const kinds = new Set()
new PerformanceObserver((list) => {
  for (const entry of list.getEntries()) kinds.add(entry.toJSON().detail.kind)
}).observe({ type: "gc" })
const kept: Array<unknown> = []
while (!kinds.has(constants.NODE_PERFORMANCE_GC_MAJOR)) {
  kept.push(Array.from({ length: 10_000 }, (_, at) => ({ at })))
  await new Promise(setImmediate)
}
setFlag("no-trace-incremental-marking")
new Worker("console.error(Math.random())", { eval: true }).once("exit", () => kept.pop())
