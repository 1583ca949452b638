/** Benchmarks queries, mutations and live queries against what they are built on, on three nodes in memory. */
import { type Benchmark, contenderUrl, type Metric } from "../Benchmark.ts"
import { cpu, p50, p99, perSecond } from "../metrics.ts"

const tasks = (file: string, names: Readonly<Record<string, string>>): Benchmark["contenders"] =>
  Object.entries(names).map(([task, name]) => [name, contenderUrl(import.meta.url, file, { task })])

/** Without what the nodes use while they wait, which would grow with the time that the subscribers take. */
const nodesCpu: Metric = {
  name: "nodes' CPU us",
  better: "less",
  compute: ({ extraMetrics, operations, seconds, server }) =>
    (server.programsCpuUs - extraMetrics!["idleUsPerSecond"]! * seconds) / operations
}

export const subscriptions = 5000

export const functions: ReadonlyArray<Benchmark> = [
  {
    name: "functions-mutation",
    title: "A mutation that reads and writes one document",
    warmUpOperations: 100_000,
    metrics: [perSecond(), p50, p99, cpu],
    loads: [64],
    contenders: tasks("calls", { mutation: "mutation", add: "typed add" })
  },
  {
    name: "functions-query",
    title: "A query that gets one document",
    warmUpOperations: 100_000,
    metrics: [perSecond(), p50, p99, cpu],
    loads: [64],
    contenders: tasks("calls", {
      linearizable: "query, linearizable",
      session: "query, session",
      service: "plain service"
    })
  },
  {
    name: "functions-live",
    title: `From a write to its live result, with ${subscriptions} subscriptions to distinct rooms`,
    warmUpOperations: 10_000,
    metrics: [p50, p99, nodesCpu],
    loads: [1],
    contenders: tasks("live", { distinct: "write and result", alone: "the write alone" })
  },
  {
    name: "functions-pages",
    title: `From a write to the last result, with ${subscriptions} users behind the guard of one query`,
    warmUpOperations: 100,
    durationMs: 4000,
    metrics: [nodesCpu, p50],
    loads: [1],
    contenders: tasks("live", { pages: "pages of a gateway", shared: "50 clients" })
  }
]
