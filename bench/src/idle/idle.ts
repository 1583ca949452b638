/** Defines the benchmarks for the CPU and memory usage of idle clients and nodes, with default settings. */
import { type Benchmark, type MeasuredRun, type Metric, contenderUrl } from "../Benchmark.ts"
import { extraMetric, nodesCpuUs } from "../metrics.ts"

export interface Options {
  readonly clients: number
  /** Length of one measurement. */
  readonly windowMs: number
}

type Side = "client" | "server"

/** One percent of a core is 10,000 µs of CPU time per second. */
export const percentOfCore = (cpuUs: number, seconds: number) => cpuUs / seconds / 10_000

const cpuPercent = (name: string, side: Side): Metric => ({
  name: `${name}, % of a core`,
  compute: (run: MeasuredRun) => percentOfCore(run[side].cpuUs, run.seconds)
})
/** CPU time per second, divided by the number of clients, which the contender reports as `operations`. */
const cpuUsPerClientSecond = (name: string, side: Side): Metric => ({
  name: `${name}, us/s each`,
  compute: (run: MeasuredRun) => run[side].cpuUs / run.seconds / run.operations
})
const memoryMegabytes = (name: string, side: Side): Metric => ({
  name: `${name}, MB`,
  compute: (run: MeasuredRun) => run[side].memoryBytes / 1e6
})

export const idle = ({ clients, windowMs }: Options): Benchmark => ({
  name: "idle",
  title: `Clients that do nothing, over ${windowMs / 1000} s`,
  loadLabel: "clients in one process, one node in another",
  loads: [clients],
  durationMs: windowMs,
  metrics: [cpuPercent, cpuUsPerClientSecond, memoryMegabytes].flatMap((metric) => [
    metric("clients", "client"),
    metric("node", "server")
  ]),
  contenders: [["distri", contenderUrl(import.meta.url, "distri")]]
})

export const emptyNode: Benchmark = {
  name: "empty-node",
  title: "The start of a node without services or data, with the built package",
  loadLabel: "node",
  loads: [1],
  durationMs: 2000,
  metrics: [extraMetric("startMs", "start, ms", "less"), extraMetric("megabytes", "MB", "less")],
  contenders: [
    ["distri, new data folder", contenderUrl(import.meta.url, "empty", { main: "node.mjs" })],
    ["process with effect", contenderUrl(import.meta.url, "empty", { main: "plain.mjs" })]
  ]
}

/** During the first minute, V8 is still compiling code and collecting the garbage from startup. */
export const warmUpMs = 60_000

export const idleCloud = ({ windowMs }: Pick<Options, "windowMs">): Benchmark => ({
  name: "idle-cloud",
  title: `Nodes without requests, over ${windowMs / 1000} s`,
  loadLabel: "nodes",
  loads: [3],
  durationMs: windowMs,
  warmUpRounds: Math.ceil(warmUpMs / windowMs),
  // `nodesCpuUs` lists the leader first, then the others from busiest to least busy.
  metrics: ["leader", "2nd node", "3rd node"].map((name, index) => ({
    name: `${name}, % of a core`,
    compute: (run: MeasuredRun) => percentOfCore(nodesCpuUs(run)[index]!, run.seconds)
  })),
  contenders: (["disk", "memory"] as const).map((storage) => [
    storage,
    contenderUrl(import.meta.url, "cloud", { storage })
  ])
})
