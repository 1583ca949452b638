/** Shrinks a failing Raft run to fewer faults, clients and nodes that still violate the same rule. */
import * as Effect from "effect/Effect"
import type { Fault } from "./Fault.ts"
import { validateFault, nodeNames } from "./validateFault.ts"
import type { Report, RunOptions } from "./Report.ts"
import { faultsOf, run } from "./Simulation.ts"
import { type Shrinker, numberShrinker, listShrinker, shrink } from "../../src/fault/shrink.ts"

type FailingRun = RunOptions & { readonly faults: ReadonlyArray<Fault>; readonly clients: number }

const clusterSizes = [1, 3, 5] as const
const clientsMin = 0

/** Tries the smallest cluster first, without the faults that are not valid for it. */
const shrinkNodeCount: Shrinker<FailingRun> = Effect.fnUntraced(function* (failing, stillFails) {
  for (const size of clusterSizes) {
    const names = nodeNames(size)
    const faults = failing.faults.filter((fault) => validateFault(fault, names) === undefined)
    const smaller = { ...failing, faults, nodes: size }
    if (size < failing.nodes && (yield* stillFails(smaller))) return smaller
  }
  return failing
})

/**
 * Returns the smallest run found that violates the same rule as `options`, with its report. `clients` is the
 * number of clients in the failing run, from its report. `runs` counts the candidates that were tried.
 */
export const shrinkRun = (
  options: RunOptions,
  clients: number,
  runsMax = 500
): { readonly options: RunOptions; readonly report: Report; readonly runs: number } => {
  const failing: FailingRun = { ...options, clients, faults: options.faults ?? faultsOf(options) }
  const rule = run(failing).violation?.rule
  const { smallest, runs } = Effect.runSync(
    shrink<FailingRun>(
      failing,
      [
        listShrinker<FailingRun, Fault>(
          ({ faults }) => faults,
          (candidate, faults) => ({ ...candidate, faults })
        ),
        numberShrinker<FailingRun>(
          (candidate) => candidate.clients,
          (candidate, clientCount) => ({ ...candidate, clients: clientCount }),
          clientsMin
        ),
        shrinkNodeCount
      ],
      (candidate) =>
        Effect.sync(() => rule !== undefined && run(candidate).violation?.rule === rule),
      runsMax
    )
  )
  return { options: smallest, report: run(smallest), runs }
}
