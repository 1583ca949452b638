/** Benchmarks durable writes that compete for the same documents, in Distri, Redis and PostgreSQL. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { cpu, p50, p99, perSecond } from "../metrics.ts"

const moduleUrl = (file: string, task: string) => contenderUrl(import.meta.url, file, { task })

const comparisonBenchmark = (task: string, title: string): Benchmark => ({
  name: `contention-${task}`,
  title,
  warmUpOperations: 10_000,
  metrics: [perSecond(), p50, p99, cpu],
  loads: [64],
  contenders: [
    ["distri, 3 nodes", moduleUrl("distri", task)],
    ["Redis, one server, Lua", moduleUrl("redis", task)],
    ["PostgreSQL, one server", moduleUrl("postgres", task)]
  ]
})

export const contention: ReadonlyArray<Benchmark> = [
  comparisonBenchmark("decrement", "Decrements of one counter, if it is above 0"),
  comparisonBenchmark(
    "take",
    "Dequeues the oldest of 10,000 jobs, with a one-minute visibility timeout"
  ),
  {
    name: "contention-sale",
    title: "64 buyers of 10 lamps",
    // All buyers start at once, so a run lasts until the slowest has its answer.
    metrics: [
      { name: "slowest answer, ms", better: "less", compute: ({ seconds }) => seconds * 1000 }
    ],
    loads: [64],
    rounds: 20,
    warmUpRounds: 0,
    // Three ways to avoid overselling in Distri: an update with `if`, an update by filter, a transaction.
    contenders: ["guard", "filter", "transaction"].map((task) => [task, moduleUrl("distri", task)])
  }
]

/** The initial value of the counter in `decrement`, so high that it never reaches 0. */
export const initialStock = 1e9
/** The number of jobs in the queue of `take`. */
export const jobCount = 10_000
