/** Benchmarks aggregation, skip, text search and live queries, for collections of several sizes. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { sizes, usPerOperation } from "../database/database.ts"
import { cpu } from "../metrics.ts"

const compare = (task: string, title: string, rival: string, loads = sizes): Benchmark => ({
  name: `query-${task}`,
  title,
  loadLabel: "documents",
  metrics: [usPerOperation, cpu],
  loads,
  contenders: ["distri", rival].map((name) => [name, contenderUrl(import.meta.url, name, { task })])
})

export const query: ReadonlyArray<Benchmark> = [
  compare("group", "Count, average and maximum in 13 groups", "mingo"),
  compare("top", "The top 10 groups by sum, with 10 documents per group", "mingo"),
  compare("distinct", "Up to 1,000 distinct names", "mingo"),
  compare("skip", "A page of 10 after half of the documents", "mingo"),
  compare("contains", "$contains without an index (mingo: $regex)", "mingo"),
  compare("folded", "$startsWith with an index on $folded (mingo: $regex)", "mingo"),
  // Omits the largest size: 1,000,000 documents would have 18 million index entries.
  compare(
    "suffixes",
    "$contains with an index on $suffixes (mingo: $regex)",
    "mingo",
    sizes.slice(0, -1)
  ),
  compare("live", "An update, and the new top 10 (lokijs: DynamicView)", "lokijs")
]
