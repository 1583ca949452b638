/** Grows the heap to the given MiB, traces a major collection on stdout, and reports the tuning on stderr. */
import * as fs from "node:fs"
import * as os from "node:os"
import { constants, PerformanceObserver } from "node:perf_hooks"
import * as v8 from "node:v8"
import * as vm from "node:vm"
import { Worker } from "node:worker_threads"
import { start } from "../src/internal/majorCollections.ts"

const mebibyte = 2 ** 20
let timers = 0
globalThis.setInterval = new Proxy(setInterval, {
  apply: (original, _, args) => ((timers += 1), Reflect.apply(original, globalThis, args))
})
const mainBefore = os.getPriority()
start()

const kept: Array<unknown> = []
const growUntil = async (isDone: () => boolean) => {
  while (!isDone()) {
    kept.push(Array.from({ length: 10_000 }, (_, at) => ({ at })))
    await new Promise(setImmediate)
  }
}
const usedMiB = () => v8.getHeapStatistics().used_heap_size / mebibyte

let majorCount = 0
new PerformanceObserver((list) => {
  for (const entry of list.getEntries())
    if (entry.toJSON().detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR) majorCount += 1
}).observe({ type: "gc" })
const collect = () => {
  const before = majorCount
  void vm.measureMemory({ execution: "eager" })
  return growUntil(() => majorCount > before)
}

await growUntil(() => usedMiB() > Number(process.argv[2]))
await collect()
v8.setFlagsFromString("--trace-incremental-marking")
await collect()
v8.setFlagsFromString("--no-trace-incremental-marking")

const threads = process.platform === "linux" ? fs.readdirSync("/proc/self/task") : []
const raisedBy = threads.map((id) => os.getPriority(Number(id)) - mainBefore).filter(Boolean)
const worker = new Worker("require('node:worker_threads').parentPort.postMessage(Math.random())", {
  eval: true
})
worker.once("message", (random) => {
  const main = os.getPriority() - mainBefore
  process.stderr.write(JSON.stringify({ main, raisedBy, random, timers, kept: kept.length }))
})
