/** Formats the result of a run as text and as JSON. */
import type { Finding } from "./Findings.ts"
import type { Storage } from "./Machines.ts"
import type { Grown } from "./Vitals.ts"
import type { Counts } from "./workload/Tally.ts"

export interface Report {
  readonly seed: number
  readonly minutes: number
  readonly nodes: number
  readonly storage: Storage
  readonly passed: boolean
  readonly operations: Readonly<Record<string, Counts>>
  readonly total: Counts
  /** Stretches of the workload that were judged, each with documents of its own. */
  readonly windows: number
  /** The changes that a watch has delivered. */
  readonly watched: number
  readonly faults: Readonly<Record<string, number>>
  readonly skipped: Readonly<Record<string, string>>
  /** The longest time without an acknowledged write, by the kinds of faults at work meanwhile. */
  readonly stallMs: Readonly<Record<string, number>>
  /** On PostgreSQL: the longest time from the end of a fault until all nodes served, by its kind. */
  readonly healMs: Readonly<Record<string, number>>
  /** From the end of all faults, and the start of the nodes that were away, until all served. */
  readonly healedMs: number
  readonly vitals: ReadonlyArray<Grown>
  readonly findings: ReadonlyArray<Finding>
  /** Kept: the nodes' logs and data, and the histories that are not linearizable. */
  readonly folder?: string
}

export const render = (report: Report): string => {
  const { faults, findings, folder, healedMs, operations, skipped, stallMs, total, vitals } = report
  const lines = [
    `${report.minutes} minutes, ${report.nodes} nodes, ${report.storage}, seed ${report.seed}`,
    `operations: ${counts(total)}, judged in ${report.windows} windows; ${report.watched} changes watched`,
    ...Object.entries(operations).map(([kind, of]) => `  ${kind.padEnd(24)}${counts(of)}`),
    `faults, and the longest time without an acknowledged write meanwhile${report.storage === "PostgreSQL" ? ", and until all nodes served afterwards" : ""}:`,
    ...Object.keys({ ...stallMs, ...faults })
      .toSorted()
      .map((kind) =>
        `  ${kind.padEnd(32)}${String(faults[kind] ?? "-").padStart(4)}${time(stallMs[kind])}${time(report.healMs[kind])}`.trimEnd()
      ),
    ...Object.entries(skipped).map(([kind, reason]) => `  ${kind.padEnd(32)}skipped: ${reason}`),
    "nodes: most memory, growth; most open files, growth",
    ...vitals.map(
      ({ filesGrowth, filesMax, node, residentGrowthMiB, residentMaxMiB }) =>
        `  ${node.padEnd(24)}${residentMaxMiB} MiB, ${residentGrowthMiB} MiB; ${filesMax}, ${filesGrowth}`
    ),
    `served by all ${(healedMs / 1000).toFixed(1)} s after the last node was ready`,
    ...findings.map(({ atSeconds, kind, what }) => `BROKEN (${kind}, at ${atSeconds} s) ${what}`),
    ...(folder === undefined
      ? []
      : [
          `logs and data are in ${folder}${report.storage === "disk" ? `; to look at a disk: mount -o loop ${folder}/n1.disk FOLDER` : ""}`
        ]),
    report.passed ? "passed: every promise held" : `FAILED: ${findings.length} findings`
  ]
  return `${lines.join("\n")}\n`
}

const time = (ms: number | undefined): string =>
  (ms === undefined ? "" : `${(ms / 1000).toFixed(1)} s`).padStart(8)

const counts = ({ ok, refused, unknown }: Counts): string =>
  `${ok} ok, ${refused} refused, ${unknown} unknown`
