/** Benchmarks what an application needs from the database as it grows. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { cpu, cpuByNode, p50, p99, perSecond } from "../metrics.ts"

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

export const lists: ReadonlyArray<Benchmark> = [mutations]
