/** Benchmarks the cost of a lookup and a rule, on three nodes in memory. Each of the two gets one document. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { cpu, perSecond } from "../metrics.ts"

const contender = (task: string, tenants: number) =>
  contenderUrl(import.meta.url, "calls", { task, tenants: `${tenants}` })

const common = { warmUpOperations: 100_000, metrics: [perSecond(), cpu], loads: [64] }

export const rules: ReadonlyArray<Benchmark> = [
  {
    ...common,
    name: "rules-get",
    title: "A user's query that gets one document",
    contenders: [
      ["with a lookup and a rule", contender("ruled", 1000)],
      ["without", contender("open", 1000)]
    ]
  },
  {
    ...common,
    name: "rules-page",
    title: "A page of one tenant's tickets, with their total",
    contenders: [
      ["10,000 tenants", contender("page", 10_000)],
      ["10 tenants", contender("page", 10)]
    ]
  }
]
