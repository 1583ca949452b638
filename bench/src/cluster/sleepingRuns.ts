/** Defines the benchmark of what sleeping workflows cost. `sleepers.ts` is its contender. */
import { type Benchmark, contenderUrl, type Metric } from "../Benchmark.ts"
import { warmUpMs } from "../idle/idle.ts"
import { extraMetric } from "../metrics.ts"

interface Options {
  readonly runs: number
  /** Length of one measurement. */
  readonly windowMs: number
}

const forEachNode = (key: string, unit: string): ReadonlyArray<Metric> =>
  ["1st", "2nd", "3rd"].map((rank, index) => extraMetric(`${key}${index}`, `${rank}, ${unit}`))

export const sleepingRuns = ({ runs, windowMs }: Options): Benchmark => ({
  name: "workflows-asleep",
  title: `Three nodes, busiest first, whose runs sleep for a day after one step, over ${windowMs / 1000} s`,
  loadLabel: "sleeping runs",
  loads: [runs],
  durationMs: windowMs,
  warmUpRounds: Math.ceil(warmUpMs / windowMs),
  metrics: [
    ...forEachNode("percent", "% of a core"),
    ...forEachNode("resident", "MB resident"),
    extraMetric("heap", "live heap, MB"),
    extraMetric("heapEach", "bytes a run")
  ],
  contenders: [["distri, 3 disks", contenderUrl(import.meta.url, "sleepers", { runs: `${runs}` })]]
})
