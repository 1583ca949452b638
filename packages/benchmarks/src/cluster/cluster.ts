/** Benchmarks Effect Cluster on Distri against Effect's own SQL storage and sockets. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { p50, perSecond } from "../metrics.ts"

const moduleUrl = (storage: string) => contenderUrl(import.meta.url, "contender", { storage })

export const cluster: Benchmark = {
  name: "cluster",
  title: "Three runners: persisted messages to entities, and how late a sleeping workflow wakes",
  loads: [1, 64],
  warmUpOperations: 10_000,
  warmUpRounds: 0,
  metrics: [
    perSecond("messages/s"),
    p50,
    { name: "wakes late, ms", better: "less", compute: (run) => run.extraMetrics!["lateMs"]! }
  ],
  contenders: [
    ["distri, 3 disks", moduleUrl("distri")],
    ["PostgreSQL, one server", moduleUrl("postgres")]
  ]
}
