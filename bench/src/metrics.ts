/** The metrics that several benchmarks report. `Benchmark.ts` defines the terms. */
import type { MeasuredRun, Metric } from "./Benchmark.ts"

const rate = ({ operations, seconds }: MeasuredRun): number => operations / seconds

/** Operations per second. `name` is the column heading. */
export const perSecond = (name = "per second"): Metric => ({ name, better: "more", compute: rate })

export const p50: Metric = { name: "p50 us", better: "less", compute: ({ p50Us }) => p50Us! }
export const p99: Metric = { name: "p99 us", better: "less", compute: ({ p99Us }) => p99Us! }

/** A metric that a run reports under `key` in `Run.extraMetrics`. */
export const extraMetric = (key: string, name: string, better?: "more" | "less"): Metric => ({
  name,
  ...(better && { better }),
  compute: ({ extraMetrics }) => extraMetrics![key]!
})

/** CPU time per operation, summed over the client, the server, and their child processes. */
export const cpu: Metric = {
  name: "CPU us",
  better: "less",
  compute: ({ client, operations, server }) =>
    (client.cpuUs + client.programsCpuUs + server.cpuUs + server.programsCpuUs) / operations
}

/** CPU time per operation of some of a contender's programs. */
const cpuOf = (name: string, isPart: (program: string, leader?: string) => boolean): Metric => ({
  name,
  compute: ({ cpuUsByProgram, leader, operations, server }) =>
    Object.entries(cpuUsByProgram ?? server.cpuUsByProgram)
      .filter(([program]) => isPart(program, leader))
      .reduce((sum, [, us]) => sum + us / operations, 0)
})

/** Without the client, which generates the load. */
export const serversCpu: Metric = { ...cpuOf("servers' CPU us", () => true), better: "less" }

/** The parts of `serversCpu`, for three nodes or for Hono. */
export const cpuByServer: ReadonlyArray<Metric> = [
  cpuOf("leader", (program, leader) => program === leader),
  cpuOf("2 followers", (program, leader) => leader !== undefined && program !== leader),
  cpuOf("Hono", (program) => program.startsWith("hono")),
  cpuOf("PostgreSQL", (program) => program.endsWith("postgres")),
  cpuOf("2 standbys", (program) => program.startsWith("standby"))
]

const clientCpu: Metric = {
  name: "client",
  compute: ({ client, operations }) => client.cpuUs / operations
}

export const clientAndServerCpu: ReadonlyArray<Metric> = [
  clientCpu,
  { name: "server", compute: ({ operations, server }) => server.cpuUs / operations }
]

/** The parts of `cpu`, for contenders whose server may start a broker. */
export const cpuByProcess: ReadonlyArray<Metric> = [
  ...clientAndServerCpu,
  { name: "broker", compute: ({ operations, server }) => server.programsCpuUs / operations }
]

/** CPU time per operation of the client and up to three nodes. A lone node counts as the leader. */
export const cpuByNode: ReadonlyArray<Metric> = [
  clientCpu,
  ...["leader", "2nd node", "3rd node"].map((name, index) => ({
    name,
    compute: (run: MeasuredRun) => (nodesCpuUs(run)[index] ?? 0) / run.operations
  }))
]

/**
 * The CPU time of each node, which is a child process (program) of the server: the leader first, then the
 * others from busiest to least busy.
 */
export const nodesCpuUs = ({ leader, server }: MeasuredRun): ReadonlyArray<number> =>
  Object.entries(server.cpuUsByProgram)
    .toSorted(
      ([aName, aUs], [bName, bUs]) =>
        Number(bName === leader) - Number(aName === leader) || bUs - aUs
    )
    .map(([, us]) => us)
