/** Benchmarks `$near` against pgvector. `embed.ts` makes the data. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { extraMetric, p50, perSecond } from "../metrics.ts"
import { tenantsByTask } from "./embeddings.ts"

const metrics = [perSecond(), p50, extraMetric("recall", "recall")]
const exact = ["pgvector, exact", contenderUrl(import.meta.url, "pgvector")] as const

export const vectors: ReadonlyArray<Benchmark> = [
  {
    name: "vectors-embedded",
    title: "The nearest 10 among 100,000 embeddings of 384 dimensions, or among a part of them",
    metrics: [
      ...metrics,
      extraMetric("bytesPerVector", "bytes per vector"),
      extraMetric("bytesPerDocument", "with its document")
    ],
    loads: [1],
    tasks: Object.keys(tenantsByTask),
    warmUpOperations: 10_000,
    contenders: [
      ["distri, one node", contenderUrl(import.meta.url, "distri")],
      exact,
      ["pgvector, iterative HNSW", contenderUrl(import.meta.url, "pgvector", { hnsw: "" })]
    ]
  },
  {
    name: "vectors-postgres",
    title: "The same on Distri's PostgreSQL engine",
    metrics,
    loads: [1],
    tasks: ["10 %"],
    warmUpOperations: 200,
    contenders: [
      [
        "distri, a new vector before each search",
        contenderUrl(import.meta.url, "distri", { engine: "postgres", writes: "" })
      ],
      ["distri, no writes", contenderUrl(import.meta.url, "distri", { engine: "postgres" })],
      exact
    ]
  }
]
