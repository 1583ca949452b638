/**
 * Benchmarks `@distri/raft` alone. No Raft library on npm runs without I/O, so the baseline
 * (`arrays.ts`) only appends the entries to plain arrays.
 */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { cpu, perSecond } from "../metrics.ts"

const entriesPerSecond = perSecond("entries per second")

const proposalBenchmark = (nodes: number): Benchmark => ({
  name: `raft-${nodes}`,
  title: `Proposals of 100 bytes through ${nodes} Raft nodes in one process`,
  loadLabel: "entries in a proposal",
  metrics: [entriesPerSecond, cpu],
  loads: [1, 16, 256],
  contenders: ["distri", "arrays"].map((name) => [
    name,
    contenderUrl(import.meta.url, name, { nodes: String(nodes) })
  ])
})

/** Measures the throughput as `quantity` grows (`growth.ts`). The `loads` are the values of `quantity`. */
const growthBenchmark = (
  quantity: "retained" | "silent",
  loadLabel: string,
  title: string,
  loads: ReadonlyArray<number>
): Benchmark => ({
  name: `raft-${quantity}`,
  title,
  loadLabel,
  metrics: [entriesPerSecond],
  loads,
  contenders: [["distri", contenderUrl(import.meta.url, "growth", { by: quantity })]]
})

export const raft: ReadonlyArray<Benchmark> = [
  proposalBenchmark(3),
  proposalBenchmark(5),
  growthBenchmark(
    "retained",
    "entries retained",
    "Cost by the length of the log, 3 nodes, 16 entries per proposal",
    [100, 1000, 10_000, 100_000, 1_000_000]
  ),
  growthBenchmark(
    "silent",
    "silent followers",
    "Cost by silent (unreachable) followers, 5 nodes, 16 entries per proposal",
    [0, 1, 2]
  )
]
