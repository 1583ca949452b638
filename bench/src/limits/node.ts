/**
 * Runs a node (`../log/node.ts`). Answers each IPC message with the longest event loop stall since the
 * previous message.
 */
import { PerformanceObserver, type PerformanceEntry } from "node:perf_hooks"
// oxlint-disable-next-line import/no-unassigned-import -- it runs the node
import "../log/node.ts"

/**
 * The longest step, measured as a stall: the most CPU time that the main thread used between two timer ticks.
 * `ms` excludes the garbage collection that Node.js reports, but not incremental marking and sweeping.
 */
export interface LongestStep {
  readonly ms: number
  readonly withGcMs: number
}

/** The time between two timer ticks. */
interface Interval {
  readonly startMs: number
  readonly endMs: number
  readonly cpuMs: number
}

const tickMs = 2
/** An interval with more CPU time than this is a stall. */
const stallThresholdMs = 3

const intervals: Array<Interval> = []
const gcEntries: Array<PerformanceEntry> = []
new PerformanceObserver((list) => gcEntries.push(...list.getEntries())).observe({ type: "gc" })

const readClocks = () => {
  const { system, user } = process.threadCpuUsage()
  return { wallMs: performance.now(), cpuMs: (system + user) / 1000 }
}

let last = readClocks()
setInterval(() => {
  const next = readClocks()
  intervals.push({ startMs: last.wallMs, endMs: next.wallMs, cpuMs: next.cpuMs - last.cpuMs })
  last = next
}, tickMs).unref()

/** CPU time without garbage collection. GC is reported in wall time, so it is subtracted proportionally. */
const cpuMsWithoutGc = ({ cpuMs, startMs, endMs }: Interval) => {
  const gcMs = gcEntries
    .filter(({ startTime }) => startTime >= startMs && startTime < endMs)
    .reduce((sum, { duration }) => sum + duration, 0)
  return cpuMs * (1 - gcMs / (endMs - startMs))
}

process.on("message", () => {
  const stalls = intervals.splice(0).filter(({ cpuMs }) => cpuMs > stallThresholdMs)
  const longest: LongestStep = {
    ms: Math.max(0, ...stalls.map(cpuMsWithoutGc)),
    withGcMs: Math.max(0, ...stalls.map(({ cpuMs }) => cpuMs))
  }
  gcEntries.length = 0
  // Excludes this handler's own time from the next interval.
  last = readClocks()
  process.send?.(longest)
})
