/** Benchmarks `$search` against PostgreSQL's `tsvector` with a GIN index. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { extraMetric, p50, p99, perSecond } from "../metrics.ts"
import { tasks } from "./texts.ts"

export const search: Benchmark = {
  name: "search",
  title: "The best 20 of 100,000 texts for two words, the second as a prefix",
  metrics: [perSecond(), p50, p99, extraMetric("megabytes", "index, MB", "less")],
  loads: [1],
  tasks,
  warmUpOperations: 3000,
  contenders: [
    ["distri, one node", contenderUrl(import.meta.url, "distri")],
    ["tsvector with GIN", contenderUrl(import.meta.url, "postgres")],
    ["distri on PostgreSQL", contenderUrl(import.meta.url, "distri", { engine: "postgres" })]
  ]
}
