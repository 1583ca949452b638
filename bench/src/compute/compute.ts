/** Defines the benchmarks of `Threads.layer` and `Batch`. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import type { Options } from "../harness.ts"
import { cpu, extraMetric, perSecond } from "../metrics.ts"

const url = (file: string, options?: Record<string, string>) =>
  contenderUrl(import.meta.url, file, options)

const tasks: Benchmark = {
  name: "compute-tasks",
  title: "CPU-bound tasks on one node",
  loadLabel: "threads",
  loads: [2],
  tasks: ["100 ms", "1 ms"],
  warmUpRounds: 4,
  metrics: [perSecond("tasks/s"), cpu],
  contenders: [
    ["distri, threads", url("distri", { isolation: "thread" })],
    ["piscina", url("piscina")],
    ["distri, processes", url("distri")],
    ["distri, processes, over TCP", url("overTcp")]
  ]
}

const scaling: Benchmark = {
  name: "compute-scaling",
  title: "The speedup over one thread",
  loadLabel: "threads",
  loads: [2],
  tasks: ["100 ms"],
  metrics: [
    extraMetric("speedup", "speedup", "more"),
    extraMetric("oneThread", "1 thread, tasks/s", "more"),
    perSecond("2 threads, tasks/s")
  ],
  contenders: ["distri", "piscina"].map((name) => [name, url("scaling", { of: name })])
}

const latency: Benchmark = {
  name: "compute-latency",
  title: "Write latency of three nodes on disk, quiet and with all threads busy",
  loadLabel: "writes per second",
  loads: [200],
  tasks: ["JavaScript", "pbkdf2", "sharp"],
  metrics: [
    // First, so that the table shows its maximum, which is the total.
    extraMetric("elections", "elections so far"),
    extraMetric("quietP50", "quiet p50 ms"),
    extraMetric("quietP99", "quiet p99 ms"),
    extraMetric("busyP50", "busy p50 ms"),
    extraMetric("busyP99", "busy p99 ms"),
    extraMetric("slowdown", "busy / quiet p99"),
    extraMetric("busyThreads", "busy threads of 6"),
    extraMetric("taskRate", "tasks/s")
  ],
  contenders: [["distri", url("latency")]]
}

const mixed: Benchmark = {
  name: "compute-mixed",
  title: "Tasks of 50 ms to 5 s on 30 unequal nodes, in simulated time",
  loadLabel: "tasks",
  loads: [5000],
  warmUpRounds: 0,
  metrics: [
    extraMetric("overIdeal", "time / ideal"),
    extraMetric("overGreedy", "time / greedy"),
    { name: "time, s", compute: ({ seconds }) => seconds },
    extraMetric("idealSeconds", "ideal, s")
  ],
  contenders: [["distri", url("mixed")]]
}

const memory: Benchmark = {
  name: "compute-memory",
  title: "Resident memory of an idle thread, with the built package",
  loadLabel: "more threads",
  loads: [4],
  rounds: 1,
  warmUpRounds: 0,
  metrics: [extraMetric("megabytes", "MB per thread", "less")],
  contenders: [
    ["distri, processes", url("memory", { main: "distri.mjs" })],
    ["distri, threads", url("memory", { main: "distri.mjs", isolation: "thread" })],
    ["worker with effect", url("memory", { main: "plain.mjs" })]
  ]
}

/** A p99 needs over 1,000 writes, and V8 shrinks a heap after about 8 idle seconds. So those runs are longer. */
export const compute = ({ durationMs, rounds }: Options): ReadonlyArray<Benchmark> => [
  tasks,
  scaling,
  { ...latency, durationMs: 4 * durationMs },
  // One seed takes about 40 s.
  { ...mixed, rounds: Math.ceil(rounds / 3) },
  { ...memory, durationMs: 8 * durationMs }
]
