/**
 * Runs `log/node.ts`, and answers each IPC message with the longest event loop stall since the previous one.
 */
import { PerformanceObserver, type PerformanceEntry } from "node:perf_hooks"
// oxlint-disable-next-line import/no-unassigned-import -- it runs the node
import "../log/node.ts"

/** A step is the main thread's CPU time between two timer ticks. `ms` excludes garbage collection. */
export interface LongestStep {
  readonly ms: number
  readonly withCollectorMs: number
}

interface Step {
  readonly from: number
  readonly to: number
  readonly cpuMs: number
}

const steps: Array<Step> = []
const gcEntries: Array<PerformanceEntry> = []
new PerformanceObserver((list) => gcEntries.push(...list.getEntries())).observe({ type: "gc" })

const readClocks = () => {
  const { system, user } = process.threadCpuUsage()
  return { at: performance.now(), cpuMs: (system + user) / 1000 }
}

let last = readClocks()
setInterval(() => {
  const next = readClocks()
  steps.push({ from: last.at, to: next.at, cpuMs: next.cpuMs - last.cpuMs })
  last = next
}, 2).unref()

/** CPU time without garbage collection. GC is reported in wall time, so it is subtracted proportionally. */
const cpuMsWithoutGc = ({ cpuMs, from, to }: Step) => {
  const inside = gcEntries.filter(({ startTime }) => startTime >= from && startTime < to)
  return cpuMs * (1 - inside.reduce((sum, { duration }) => sum + duration, 0) / (to - from))
}

process.on("message", () => {
  const longSteps = steps.splice(0).filter(({ cpuMs }) => cpuMs > 3)
  const longest: LongestStep = {
    ms: Math.max(0, ...longSteps.map(cpuMsWithoutGc)),
    withCollectorMs: Math.max(0, ...longSteps.map(({ cpuMs }) => cpuMs))
  }
  gcEntries.length = 0
  process.send?.(longest)
})
