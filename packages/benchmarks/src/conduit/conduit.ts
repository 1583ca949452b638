/** Benchmarks a whole web application: `examples/conduit`, beside the same routes on Hono and PostgreSQL. */
import { type Benchmark, contenderUrl, type Metric } from "../Benchmark.ts"
import { cpu, cpuByProcess, extraMetric, p99, perSecond } from "../metrics.ts"
import { tasks } from "./requests.ts"

/** The processor time of some of a contender's programs, for one request. */
const cpuOf = (name: string, isPart: (program: string, leader?: string) => boolean): Metric => ({
  name,
  compute: ({ client, leader, operations }) =>
    Object.entries(client.cpuUsByProgram)
      .filter(([program]) => isPart(program, leader))
      .reduce((sum, [, us]) => sum + us / operations, 0)
})

const routes = (articles: number): Benchmark => {
  const options = { articles: String(articles) }
  return {
    name: "conduit-routes",
    title: `Conduit over HTTP, with ${articles} articles`,
    tasks,
    loads: [64],
    loadLabel: "connections",
    warmUpOperations: 15_000,
    warmUpRounds: 0,
    metrics: [
      perSecond("requests/s"),
      p99,
      cpu,
      cpuByProcess[0]!,
      cpuOf("leader", (program, leader) => program === leader),
      cpuOf("2 followers", (program, leader) => leader !== undefined && program !== leader),
      cpuOf("Hono", (program) => program.startsWith("hono")),
      cpuOf("PostgreSQL", (program) => program.endsWith("postgres"))
    ],
    contenders: [
      ["distri, 3 nodes", contenderUrl(import.meta.url, "distri", options)],
      ["Hono and PostgreSQL", contenderUrl(import.meta.url, "postgres", options)]
    ]
  }
}

const page: Benchmark = {
  name: "conduit-page",
  title: "What Distri and Effect add to Conduit's JavaScript",
  metrics: [extraMetric("kB", "kB, gzipped")],
  loads: [1],
  loadLabel: "page",
  rounds: 1,
  warmUpRounds: 0,
  contenders: [["distri", contenderUrl(import.meta.url, "page")]]
}

export const conduit = ({ articles }: { readonly articles: number }): ReadonlyArray<Benchmark> => [
  routes(articles),
  page
]
