/** Benchmarks the PostgreSQL engine against the driver that it uses, on a `jsonb` table with the same indexes. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { p50, p99, perSecond } from "../metrics.ts"
import { tasks } from "./accounts.ts"

export const postgresEngine = ({ rows }: { readonly rows: number }): Benchmark => ({
  name: "postgres",
  title: `Typed calls of a node on PostgreSQL, with ${rows} documents of 900 bytes`,
  tasks,
  loads: [1, 64],
  warmUpOperations: 20_000,
  metrics: [
    perSecond(),
    p50,
    p99,
    { name: "node us", compute: ({ client, operations }) => client.cpuUs / operations },
    { name: "server us", compute: ({ client, operations }) => client.programsCpuUs / operations }
  ],
  contenders: [
    ["distri, one node", contenderUrl(import.meta.url, "distri", { rows: String(rows) })],
    ["@effect/sql-pg", contenderUrl(import.meta.url, "driver", { rows: String(rows) })]
  ]
})

export const postgresClouds: Benchmark = {
  name: "postgres-clouds",
  title: "Commits of clouds that share a server whose syncs take 100 ms",
  loads: [1],
  warmUpOperations: 20,
  metrics: [perSecond()],
  contenders: [
    ["distri, four clouds", contenderUrl(import.meta.url, "clouds", { clouds: "4" })],
    ["one cloud", contenderUrl(import.meta.url, "clouds", { clouds: "1" })]
  ]
}
