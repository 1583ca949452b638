/** A site is a web application with its database: on Distri (`cloud.ts`), or on Hono and PostgreSQL (`hono.ts`). */
import { type Benchmark, contenderUrl, type Load, type Run } from "../Benchmark.ts"
import { loopRequests } from "../httpConnection.ts"
import { cpuByProcess, cpuByServer, p99, perSecond, serversCpu } from "../metrics.ts"
import * as Programs from "../programs.ts"

export interface Site {
  /** Of its HTTP servers. A restart changes them. */
  readonly ports: ReadonlyArray<number>
  readonly stop: (server: number) => Promise<void>
  /** Resolves when a server that was stopped is ready again. */
  readonly start: (server: number) => Promise<void>
  /** Called after each run. Fails if the site has lost a standby. */
  readonly inspect: () => Promise<Pick<Run, "leader">>
}

/** A commit is on one disk, or on two of three. */
export const nodeCounts = [1, 3] as const
export type NodeCount = (typeof nodeCounts)[number]

export const describeNodes = (nodes: NodeCount) => (nodes === 1 ? "one node" : "three nodes")

/** Compares `distri.ts` and `postgres.ts`, which are beside the module `from`, with as many copies of the data. */
export const compareSites = (
  from: string,
  nodes: NodeCount,
  options: Readonly<Record<string, string>>
): Omit<Benchmark, "name" | "title"> => ({
  loads: [64],
  loadLabel: "connections",
  // V8 has optimized a node after about 20,000 requests.
  warmUpOperations: 60_000,
  warmUpRounds: 0,
  metrics: [perSecond("requests/s"), p99, serversCpu, ...cpuByServer, cpuByProcess[0]!],
  contenders: [
    [
      `distri, ${describeNodes(nodes)}`,
      contenderUrl(from, "distri", { ...options, nodes: String(nodes) })
    ],
    nodes === 1
      ? ["Hono and PostgreSQL", contenderUrl(from, "postgres", options)]
      : ["Hono, with standbys", contenderUrl(from, "postgres", { ...options, standbys: "" })]
  ]
})

/** Performs one run, with the requests of `next`. */
export const runSite = async (site: Site, next: () => string, load: Load): Promise<Run> => {
  const extraMetrics = load.isCold ? { startMs: await restart(site) } : {}
  const before = Programs.cpuUsByProgram()
  const run = await loopRequests(site.ports, next, load)
  const cpuUsByProgram = Programs.cpuUsBetween(before, Programs.cpuUsByProgram())
  return { ...run, cpuUsByProgram, extraMetrics, ...(await site.inspect()) }
}

/** One server after the other, as in a deploy. Returns the mean time of a start. */
const restart = async ({ ports, start, stop }: Site): Promise<number> => {
  let totalMs = 0
  for (const server of ports.keys()) {
    await stop(server)
    const startMs = performance.now()
    await start(server)
    totalMs += performance.now() - startMs
  }
  return totalMs / ports.length
}
