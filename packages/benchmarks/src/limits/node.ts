/**
 * Runs a node (`../log/node.ts`). Answers each IPC message with the longest event loop stall since the
 * previous message.
 */
import { PerformanceObserver, type PerformanceEntry } from "node:perf_hooks"
// oxlint-disable-next-line import/no-unassigned-import -- it runs the node
import "../log/node.ts"

/**
 * A step is the main thread's CPU time between two timer ticks. `ms` excludes the garbage collection that
 * Node.js reports, but not incremental marking and sweeping.
 */
export interface LongestStep {
  readonly ms: number
  readonly withGcMs: number
}

interface Step {
  readonly startMs: number
  readonly endMs: number
  readonly cpuMs: number
}

const tickMs = 2
/** Steps up to this CPU time are not stalls. */
const stallThresholdMs = 3

const steps: Array<Step> = []
const gcEntries: Array<PerformanceEntry> = []
new PerformanceObserver((list) => gcEntries.push(...list.getEntries())).observe({ type: "gc" })

const readClocks = () => {
  const { system, user } = process.threadCpuUsage()
  return { wallMs: performance.now(), cpuMs: (system + user) / 1000 }
}

let last = readClocks()
setInterval(() => {
  const next = readClocks()
  steps.push({ startMs: last.wallMs, endMs: next.wallMs, cpuMs: next.cpuMs - last.cpuMs })
  last = next
}, tickMs).unref()

/** CPU time without garbage collection. GC is reported in wall time, so it is subtracted proportionally. */
const cpuMsWithoutGc = ({ cpuMs, startMs, endMs }: Step) => {
  const gcEntriesInStep = gcEntries.filter(
    ({ startTime }) => startTime >= startMs && startTime < endMs
  )
  return (
    cpuMs *
    (1 - gcEntriesInStep.reduce((sum, { duration }) => sum + duration, 0) / (endMs - startMs))
  )
}

process.on("message", () => {
  const longSteps = steps.splice(0).filter(({ cpuMs }) => cpuMs > stallThresholdMs)
  const longest: LongestStep = {
    ms: Math.max(0, ...longSteps.map(cpuMsWithoutGc)),
    withGcMs: Math.max(0, ...longSteps.map(({ cpuMs }) => cpuMs))
  }
  gcEntries.length = 0
  // Excludes this handler's own time from the next step.
  last = readClocks()
  process.send?.(longest)
})
