/** Grows the heap to the given MiB, traces a major collection on stdout, and reports the tuning on stderr. */
import * as fs from "node:fs"
import * as os from "node:os"
import { constants, PerformanceObserver } from "node:perf_hooks"
import * as v8 from "node:v8"
import * as vm from "node:vm"
import { Worker } from "node:worker_threads"
import { start } from "../src/process/majorCollections.ts"

const mebibyte = 2 ** 20
const mainBefore = os.getPriority()

let isMarking = false
new PerformanceObserver((list) => {
  const { kind } = list.getEntries().at(-1)!.toJSON().detail
  isMarking = kind === constants.NODE_PERFORMANCE_GC_INCREMENTAL
}).observe({ type: "gc" })

// The tuning starts its timer together with its other changes.
const timers: Array<{ readonly isMarking: boolean }> = []
globalThis.setInterval = new Proxy(setInterval, {
  apply: (original, _, args) => {
    timers.push({ isMarking })
    return Reflect.apply(original, globalThis, args)
  }
})

const kept: Array<unknown> = []
const usedMiB = () => v8.getHeapStatistics().used_heap_size / mebibyte

/** Waits for an incremental collection, and for the observers, which run two turns later. */
const collect = async () => {
  const keepAlive = setTimeout(() => {}, 2 ** 31 - 1)
  await vm.measureMemory({ execution: "eager" })
  clearTimeout(keepAlive)
  for (let turn = 0; turn < 3; turn++) await new Promise(setImmediate)
}

while (usedMiB() < Number(process.argv[2]))
  kept.push(Array.from({ length: 10_000 }, (_, at) => ({ at })))
await collect()
// The first event that the tuning sees is the start of marking.
start()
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
