/**
 * Summarizes measurements as medians, ranges and ratios, and formats them as a table. Each contender (a
 * system being compared) is measured under each load (`inFlight`) in several rounds.
 *
 * A ratio is the median of the ratios of each round, not the ratio of two medians: the contenders of
 * one round ran under the same background load.
 */
import { type Benchmark, casesOf, type MeasuredRun, type Metric } from "./Benchmark.ts"
import type { Result } from "./harness.ts"

/** One metric of one contender under one load. */
export interface Row {
  readonly benchmark: string
  readonly inFlight: number
  readonly task?: string | undefined
  readonly contender: string
  /** The contender's external program and its version, if it has one. */
  readonly version?: string | undefined
  readonly metric: string
  readonly median: number
  readonly min: number
  readonly max: number
  /** Above 1 if Distri is better. Absent if Distri failed, or the metric has no direction (`better`). */
  readonly ratio?: number
}

type Case = Pick<Result, "inFlight" | "task">

const isIn = (one: Case) => (other: Case) =>
  one.inFlight === other.inFlight && one.task === other.task

export const toRows = (benchmark: Benchmark, results: ReadonlyArray<Result>): ReadonlyArray<Row> =>
  results.flatMap(({ contender, inFlight, rounds, task, version }) => {
    // Distri is the first contender of each load.
    const distriRuns = results.find(isIn({ inFlight, task }))!.rounds
    return rounds.length === 0
      ? []
      : benchmark.metrics.map((metric) => ({
          benchmark: benchmark.name,
          inFlight,
          task,
          contender,
          version,
          metric: metric.name,
          ...medianAndRange(rounds.map(metric.compute)),
          ...medianRatio(metric, distriRuns, rounds)
        }))
  })

const medianRatio = (
  { better, compute }: Metric,
  distriRuns: ReadonlyArray<MeasuredRun>,
  otherRuns: ReadonlyArray<MeasuredRun>
): Pick<Row, "ratio"> => {
  const roundCount = Math.min(distriRuns.length, otherRuns.length)
  if (better === undefined || roundCount === 0) return {}
  const ratios = Array.from({ length: roundCount }, (_, round) => {
    const [distriValue, otherValue] = [compute(distriRuns[round]!), compute(otherRuns[round]!)]
    // Avoids dividing 0 by 0.
    if (distriValue === otherValue) return 1
    return better === "more" ? distriValue / otherValue : otherValue / distriValue
  })
  return { ratio: median(ratios) }
}

const medianAndRange = (values: ReadonlyArray<number>) => ({
  median: median(values),
  min: Math.min(...values),
  max: Math.max(...values)
})

const median = (values: ReadonlyArray<number>): number => {
  const sorted = values.toSorted((a, b) => a - b)
  const middle = Math.floor(sorted.length / 2)
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2
}

/** Formats the program versions and one table per load, with a line for each contender. */
export const formatTable = (benchmark: Benchmark, results: ReadonlyArray<Result>): string => {
  const rows = toRows(benchmark, results)
  /** One metric's cells: its value, the range if it is the first metric, and the ratio if it has `better`. */
  const metricCells = (metricIndex: number, value: string, range: string, ratio: string) => [
    value,
    ...(metricIndex === 0 ? [range] : []),
    ...(benchmark.metrics[metricIndex]!.better === undefined ? [] : [ratio])
  ]
  const lineOf = ({ contender, error, ...result }: Result) => {
    const contenderRows = rows.filter(isIn(result)).filter((row) => row.contender === contender)
    const cells = contenderRows.flatMap(({ max, median, min, ratio = NaN }, metricIndex) =>
      metricCells(
        metricIndex,
        formatNumber(median),
        `${formatNumber(min)}-${formatNumber(max)}`,
        `${ratio.toFixed(2)}x`
      )
    )
    return error === undefined ? [contender, ...cells] : [contender, error]
  }
  const columnTitles = benchmark.metrics.flatMap(({ name }, metricIndex) =>
    metricCells(metricIndex, name, "min-max", "ratio")
  )
  const header = ["", ...columnTitles]
  const versions = new Set(results.flatMap(({ version }) => version ?? []))
  const preamble = versions.size === 0 ? [] : [`With ${[...versions].join(", ")}`]
  const tables = casesOf(benchmark).map(({ inFlight, task }) => {
    const ofCase = results.filter(isIn({ inFlight, task }))
    const lines = benchmark.hasRowPerMetric
      ? linesByMetric(benchmark, ofCase)
      : [header, ...ofCase.map(lineOf)]
    const load = `${inFlight} ${benchmark.loadLabel ?? "in flight"}${task ? `: ${task}` : ""}`
    return `${benchmark.title}, ${load}\n\n${alignColumns(lines)}`
  })
  return [...preamble, ...tables].join("\n\n")
}

/** Each contender has a column. Those after Distri have their ratio beside it. */
const linesByMetric = (benchmark: Benchmark, results: ReadonlyArray<Result>) => {
  const rows = toRows(benchmark, results)
  const columns = results.flatMap(({ contender }, at) => {
    const own = rows.filter((row) => row.contender === contender)
    const values = [contender, ...own.map(({ median }) => formatNumber(median))]
    const ratios = own.map(({ ratio }) => (ratio === undefined ? "" : `${ratio.toFixed(2)}x`))
    return own.length === 0 ? [] : at === 0 ? [values] : [values, ["ratio", ...ratios]]
  })
  const names = ["", ...benchmark.metrics.map(({ name }) => name)]
  const figures = names.map((name, at) => [name, ...columns.map((column) => column[at]!), ""])
  const errors = results.flatMap(({ contender, error }) => (error ? [[contender, error]] : []))
  return [...(columns.length === 0 ? [] : figures), ...errors]
}

const formatNumber = (value: number): string => {
  // A short run may have no sample of a figure.
  if (!Number.isFinite(value)) return "-"
  if (value >= 10_000) return `${(value / 1000).toFixed(1)}k`
  if (Number.isInteger(value)) return String(value)
  return value >= 100 ? value.toFixed(0) : value.toPrecision(3)
}

export const alignColumns = (lines: ReadonlyArray<ReadonlyArray<string>>): string => {
  const widths = lines[0]!.map((_, column) =>
    // A line of two cells holds an error message, which must not widen the column.
    Math.max(...lines.map((line) => (line.length > 2 ? (line[column]?.length ?? 0) : 0)))
  )
  const pad = (cell: string, column: number) =>
    column === 0 ? cell.padEnd(widths[0]!) : cell.padStart(widths[column]!)
  return lines.map((line) => line.map(pad).join("  ").trimEnd()).join("\n")
}
