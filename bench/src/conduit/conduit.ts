/** Benchmarks a whole web application: `examples/conduit`, beside the same routes on Hono and PostgreSQL. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { extraMetric } from "../metrics.ts"
import { compareSites, describeNodes, type NodeCount, nodeCounts } from "../site/Site.ts"
import { tasks } from "./requests.ts"

export const routes = (nodes: NodeCount, articles: number): Benchmark => ({
  name: `conduit-routes-${nodes}`,
  title: `Conduit over HTTP on ${describeNodes(nodes)}, with ${articles} articles`,
  tasks,
  ...compareSites(import.meta.url, nodes, { articles: String(articles) })
})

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
  ...nodeCounts.map((nodes) => routes(nodes, articles)),
  page
]
