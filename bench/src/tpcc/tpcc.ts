/**
 * Defines the benchmark `tpcc`: a workload derived from TPC-C, on Distri and on a Node.js server with SQL.
 *
 * Its results are not TPC-C results: nothing is audited, terminals have no keying or think times, and Delivery is not
 * deferred. Both sides get the same inputs over TCP, and sync each commit to disk. Distri is serializable, validates
 * payloads and documents, and stores each outcome for retries. The SQL side does none of this.
 */
import { type Benchmark, contenderUrl, type Metric } from "../Benchmark.ts"
import { checkoutsOf } from "../flags.ts"
import * as Harness from "../harness.ts"
import { extraMetric } from "../metrics.ts"
import type { NodeCount } from "../site/Site.ts"
import { kinds, range } from "./spec.ts"

export interface Options {
  readonly engine: "embedded" | "postgres"
  readonly nodes: NodeCount
  readonly warehouses: number
  /** Divides the numbers of items, customers and orders. */
  readonly scale: number
  readonly terminals: number
  readonly rounds: number
  readonly turnMs: number
  readonly warmUpMs: number
  /** If positive, each turn is repeated beside so many busy loops. */
  readonly busyLoops?: number
  /** Delays each request to PostgreSQL, on both sides. */
  readonly latencyMs: number
  /** Of the PostgreSQL engine. Default: the engine's own. */
  readonly cacheBytes?: number | undefined
  readonly against?: string | undefined
  readonly isDistriOnly?: boolean
  readonly profileFolder?: string | undefined
}

/** What a contender reads from its URL. */
export interface SideOptions extends Options {
  readonly name: string
  /** Absent on the SQL side. */
  readonly checkout?: string
}

/** The task after the last turn. It crashes, restarts and checks a side, and reports the figures of all turns. */
export const finalTask = "all turns"

const less = (key: string, name: string) => extraMetric(key, name, "less")

const perRow = (key: string, name: string): Metric => ({
  name,
  better: "less",
  compute: ({ extraMetrics }) => (1e6 * extraMetrics![key]!) / extraMetrics!["rows"]!
})

const quotient = (name: string, better: "more" | "less", over: string, under: string): Metric => ({
  name,
  better,
  compute: ({ extraMetrics }) => extraMetrics![over]! / extraMetrics![under]!
})

/** Shows whether the longest transaction starves. */
const starvation = (name: string, prefix = "") =>
  quotient(name, "less", `${prefix}Delivery.p50Ms`, `${prefix}NewOrder.p50Ms`)

const throttledMetrics: ReadonlyArray<Metric> = [
  extraMetric("throttled.perMinute", "throttled: new-orders per minute", "more"),
  quotient("  against the rate without throttling", "more", "throttled.perMinute", "perMinute"),
  less("throttled.NewOrder.p50Ms", "  NewOrder, p50, ms"),
  less("throttled.Delivery.p50Ms", "  Delivery, p50, ms"),
  starvation("    against NewOrder's", "throttled."),
  less("throttled.longestGapMs", "  longest time without a write, ms"),
  less("throttled.serversCpuMs", "  CPU per transaction: servers, ms")
]

const metrics: ReadonlyArray<Metric> = [
  extraMetric("perMinute", "new-orders per minute", "more"),
  extraMetric("slowest", "  in the slowest turn"),
  extraMetric("fastest", "  in the fastest turn"),
  less("longestGapMs", "longest time without a write, ms"),
  ...kinds.flatMap((kind) => [
    less(`${kind}.p50Ms`, `${kind}, p50, ms`),
    less(`${kind}.p99Ms`, "  p99, ms")
  ]),
  starvation("Delivery's p50 against NewOrder's"),
  less("serversCpuMs", "CPU per transaction: servers, ms"),
  extraMetric("terminalsCpuMs", "  terminals, ms"),
  extraMetric("rows", "rows at the end"),
  less("residentMb", "resident memory of all servers, MB"),
  perRow("residentMb", "  per row, bytes"),
  less("restartSeconds", "restart after SIGKILL, s"),
  perRow("restartSeconds", "  per row, us"),
  less("restartedMb", "  resident memory then, MB"),
  perRow("restartedMb", "  per row, bytes"),
  extraMetric("failedCalls", "failed calls"),
  extraMetric("violations", "failed consistency checks")
]

/** Returns the table's definition and its results. A side that has failed has an `error`. */
export const measureTpcc = async (options: Options) => {
  const { against, engine, isDistriOnly, nodes, rounds, scale, terminals, turnMs, warehouses } =
    options
  const distri = checkoutsOf(against).map(([name, checkout], at) =>
    side("distri", { ...options, name, checkout, ...(at > 0 && { profileFolder: undefined }) })
  )
  const sql = side("sql", { ...options, name: hasStandbys(options) ? "SQL, with standbys" : "SQL" })
  const benchmark: Benchmark = {
    name: "tpcc",
    title: `Derived from TPC-C (not TPC-C results): engine ${engine}, nodes ${nodes}, warehouses ${warehouses}, scale ${scale}`,
    loadLabel: "terminals",
    loads: [terminals],
    tasks: [finalTask],
    warmUpRounds: 0,
    hasRowPerMetric: true,
    metrics: options.busyLoops ? [...metrics, ...throttledMetrics] : metrics,
    contenders: isDistriOnly ? distri : [...distri, sql]
  }
  // Each turn is a task, because the median of rounds would hide a stall.
  const tasks = [...range(rounds).map((n) => `turn ${n} of ${rounds}`), finalTask]
  const all = await Harness.measure(
    { ...benchmark, tasks },
    { rounds: 1, durationMs: turnMs, warmUpMaxMs: 0 }
  )
  const results = all.filter(({ task }) => task === finalTask).map(withFailedChecks)
  return { benchmark, results }
}

const side = (file: string, own: SideOptions) =>
  [own.name, contenderUrl(import.meta.url, file, { options: JSON.stringify(own) })] as const

/** Three nodes with disks are compared with a server that waits for one of two standbys, as in `site/Site.ts`. */
export const hasStandbys = ({ engine, nodes }: Options) => engine === "embedded" && nodes === 3

/** A side with failed checks keeps its figures, and also has an error. */
const withFailedChecks = (result: Harness.Result): Harness.Result => {
  const { failedCalls = 0, violations = 0 } = result.rounds[0]?.extraMetrics ?? {}
  const error = `${violations} consistency checks and ${failedCalls} calls failed`
  return failedCalls + violations === 0 ? result : { ...result, error }
}
