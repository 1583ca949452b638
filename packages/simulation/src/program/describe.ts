/** Formats a failed run as text, starting with the command that reproduces it. */
import { describeFault } from "./Faults.ts"
import { textOf } from "./Journal.ts"
import type { Report } from "./Report.ts"
import type { Smallest } from "./shrinkRun.ts"

/** Formats the command line that reproduces a failed run. */
export type RepeatLine = (report: Report<any, any>) => string

/** The default command. `Sim.search` and `Sim.passes` take the seed from the environment. */
export const vitestCommand: RepeatLine = ({ seed, interleave }) =>
  `SEED=${seed} INTERLEAVE=${interleave} npx vitest run`

export const describeFailure = (
  report: Report<any, any>,
  repeat: RepeatLine = vitestCommand
): string =>
  report.broken.length === 0
    ? `seed ${report.seed} breaks no rule`
    : [
        repeat(report),
        ...report.broken.map(({ rule, detail, atMs }) => `${rule} after ${atMs} ms: ${detail}`),
        ...describeTrace(report)
      ].join("\n")

const describeTrace = ({ nodes, clients, faults, lastEvents }: Report<any, any>) => [
  `${nodes} nodes, ${clients} clients, ${faults.length} faults:`,
  ...faults.map((fault) => `  ${describeFault(fault)}`),
  `the last ${lastEvents.length} events:`,
  ...lastEvents
]

/** Formats the smallest failing run that `shrinkRun` found. */
export const describeSmallest = ({ options: { rounds }, report, runs }: Smallest): string =>
  [
    `the smallest failing run, of ${runs} tried:`,
    `Sim.run({ ...options, ${textOf({ ...replayOptions(report), rounds }).slice(1, -1)} })`,
    ...report.broken.map(({ rule, detail }) => `${rule}: ${detail}`),
    ...describeTrace(report)
  ].join("\n")

const replayOptions = ({ seed, interleave, nodes, clients, faults }: Report<any, any>) => ({
  seed,
  interleave,
  nodes,
  clients,
  faults
})
