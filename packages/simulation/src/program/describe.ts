/** Formats a failed run as text, starting with the command that reproduces it. */
import { describeFault } from "./FaultInjector.ts"
import { formatValue } from "./Journal.ts"
import type { Report } from "./Report.ts"
import type { SmallestRun } from "./shrinkRun.ts"

/** Formats the command line that reproduces a failed run. */
export type ReplayCommand = (report: Report<any, any>) => string

/** `Sim.search` and `Sim.passes` read these variables. `interleave` is the seed of the scheduling order. */
const vitestCommand: ReplayCommand = ({ seed, interleave }) =>
  `SEED=${seed} INTERLEAVE=${interleave} npx vitest run`

export const describeFailure = (
  report: Report<any, any>,
  replayCommand: ReplayCommand = vitestCommand
): string =>
  report.violations.length === 0
    ? `seed ${report.seed} breaks no rule`
    : [
        replayCommand(report),
        ...report.violations.map(({ rule, detail, atMs }) => `${rule} after ${atMs} ms: ${detail}`),
        ...describeTrace(report)
      ].join("\n")

const describeTrace = ({ nodes, clients, faults, skipped, lastEvents }: Report<any, any>) => [
  `${nodes} nodes, ${clients} clients, ${faults.length} faults:`,
  ...faults.map(
    (fault) => `  ${skipped.includes(fault) ? "skipped: " : ""}${describeFault(fault)}`
  ),
  `the last ${lastEvents.length} events:`,
  ...lastEvents
]

/** Formats the smallest failing run that `shrinkRun` found. */
export const describeSmallest = ({ options: { rounds }, report, runs }: SmallestRun): string =>
  [
    `the smallest failing run, of ${runs} tried:`,
    `Sim.run({ ...options, ${formatFields({ ...replayOptions(report), rounds })} })`,
    ...report.violations.map(({ rule, detail }) => `${rule}: ${detail}`),
    ...describeTrace(report)
  ].join("\n")

/** Formats an object without its enclosing braces. */
const formatFields = (fields: object) => formatValue(fields).slice(1, -1)

const replayOptions = ({ seed, interleave, nodes, clients, faults }: Report<any, any>) => ({
  seed,
  interleave,
  nodes,
  clients,
  faults
})
