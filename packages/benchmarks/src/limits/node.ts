/**
 * Runs `log/node.ts`, and answers each IPC message with the longest event loop stall since the previous one.
 */
import { PerformanceObserver, type PerformanceEntry } from "node:perf_hooks"
// oxlint-disable-next-line import/no-unassigned-import -- it runs the node
import "../log/node.ts"

/** Processor time of the main thread between two passes of the event loop, in ms. */
export interface Longest {
  readonly ms: number
  readonly withCollectorMs: number
}

interface Step {
  readonly from: number
  readonly to: number
  readonly cpuMs: number
}

const steps: Array<Step> = []
const collections: Array<PerformanceEntry> = []
new PerformanceObserver((list) => collections.push(...list.getEntries())).observe({ type: "gc" })

const now = () => {
  const { system, user } = process.threadCpuUsage()
  return { at: performance.now(), cpuMs: (system + user) / 1000 }
}

let last = now()
setInterval(() => {
  const next = now()
  steps.push({ from: last.at, to: next.at, cpuMs: next.cpuMs - last.cpuMs })
  last = next
}, 2).unref()

/** CPU time without garbage collection. GC is reported in wall time, so it is subtracted proportionally. */
const ownMs = ({ cpuMs, from, to }: Step) => {
  const inside = collections.filter(({ startTime }) => startTime >= from && startTime < to)
  return cpuMs * (1 - inside.reduce((sum, { duration }) => sum + duration, 0) / (to - from))
}

process.on("message", () => {
  const long = steps.splice(0).filter(({ cpuMs }) => cpuMs > 3)
  const longest: Longest = {
    ms: Math.max(0, ...long.map(ownMs)),
    withCollectorMs: Math.max(0, ...long.map(({ cpuMs }) => cpuMs))
  }
  collections.length = 0
  process.send?.(longest)
})
