/** Benchmarks the document database against embedded JavaScript databases and Redis. */
import { type Benchmark, type Metric, contenderUrl } from "../Benchmark.ts"
import { cpu, perSecond } from "../metrics.ts"

export const usPerOperation: Metric = {
  name: "us each",
  better: "less",
  compute: ({ operations, seconds }) => (seconds / operations) * 1e6
}

/** The contender's module reads `task` from its URL. */
const moduleUrl = (file: string, task: string) => contenderUrl(import.meta.url, file, { task })

const makeComparison = (
  task: string,
  title: string,
  otherSystems: ReadonlyArray<string>,
  overrides: Partial<Benchmark> = {}
): Benchmark => ({
  name: `store-${task}`,
  title,
  metrics: [usPerOperation, cpu],
  loads: [1],
  contenders: ["distri", ...otherSystems].map((system) => [system, moduleUrl(system, task)]),
  ...overrides
})

/** The document counts that `store-growth` measures. */
export const sizes = [10, 100, 1000, 10_000, 100_000, 1_000_000]

export const database: ReadonlyArray<Benchmark> = [
  makeComparison("scan", "Filter scan of 100,000 documents", ["mingo", "lokijs"]),
  makeComparison("find", "Indexed find of 10 among 100,000 documents", ["lokijs"]),
  makeComparison("get", "Read by id, typed (Redis: GET over loopback)", ["redis", "lokijs"], {
    metrics: [perSecond(), cpu],
    loads: [1, 64]
  }),
  makeComparison("insert", "Insert with two indexes", ["lokijs", "redis"]),
  makeComparison("snapshot", "Write and read back a snapshot of 100,000 documents", [
    "lokijs",
    "redis"
  ]),
  {
    name: "store-growth",
    title: "Cost by the number of documents (each ratio: against reading by id)",
    loadLabel: "documents",
    metrics: [usPerOperation],
    loads: sizes,
    // Here the contenders are the tasks of `growth.ts`, all on Distri.
    contenders: [
      "get",
      "find",
      "page",
      "insert",
      "update",
      "guard",
      "push",
      "take",
      "updateAll",
      "transaction"
    ].map((task) => [task, moduleUrl("growth", task)])
  }
]
