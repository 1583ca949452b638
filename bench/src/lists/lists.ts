/** Benchmarks what an application needs from the database as it grows. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { cpu, cpuByNode, extraMetric, p50, p99, perSecond } from "../metrics.ts"

const pages = (documents: number): Benchmark => ({
  name: "lists-pages",
  title: "The server's CPU us for a page of 20 with its total, and for the 50 tags",
  loadLabel: "articles",
  metrics: [
    extraMetric("all", "of all", "less"),
    extraMetric("byTag", "by a tag", "less"),
    extraMetric("byAuthors", "by 700 authors", "less"),
    extraMetric("tags", "the tags", "less")
  ],
  loads: [100, 10, 1].map((divisor) => Math.round(documents / divisor)),
  contenders: [
    ["distri, one node", contenderUrl(import.meta.url, "distri")],
    ["PostgreSQL, one server", contenderUrl(import.meta.url, "postgres")]
  ]
})

const mutations: Benchmark = {
  name: "lists-mutations",
  title: "Mutations that all read and write the same document",
  warmUpOperations: 50_000,
  metrics: [perSecond(), p50, p99, cpu, ...cpuByNode],
  loads: [64],
  contenders: [
    ["mutation", contenderUrl(import.meta.url, "counter")],
    ["typed add", contenderUrl(import.meta.url, "../functions/calls", { task: "add" })]
  ]
}

const indexBuild = (documents: number): Benchmark => ({
  name: "lists-index",
  title: "Updates at 64 in flight while a unique index is built",
  loadLabel: "documents",
  metrics: [
    {
      name: "of the rate before",
      compute: ({ extraMetrics, operations, seconds }) =>
        operations / seconds / extraMetrics!["rateBefore"]!
    },
    extraMetric("rateBefore", "per second before"),
    { name: "during", compute: perSecond().compute },
    extraMetric("rateAfter", "after"),
    { name: "build, s", compute: ({ seconds }) => seconds },
    extraMetric("stepMs", "longest step, ms"),
    extraMetric("stepWithGcMs", "with GC"),
    extraMetric("longestWriteMs", "longest write, ms"),
    extraMetric("longestWriteBeforeMs", "longest before")
  ],
  // Half the size, because three nodes hold it.
  loads: [Math.round(documents / 2)],
  rounds: 1,
  warmUpRounds: 0,
  contenders: [["distri, 3 nodes", contenderUrl(import.meta.url, "indexBuild")]]
})

/** `documents`: the size of the largest collection. */
export const lists = ({ documents }: { readonly documents: number }): ReadonlyArray<Benchmark> => [
  pages(documents),
  mutations,
  indexBuild(documents)
]
