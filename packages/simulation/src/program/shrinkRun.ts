/**
 * Shrinks a failing run to fewer faults, clients, nodes and rounds (repetitions of `SimClient.untilEnd`) that
 * still violate the same rule. The seed is kept, so the remaining parts draw the same random numbers (SIM6).
 */
import * as Effect from "effect/Effect"
import { type Shrinker, numberShrinker, listShrinker, shrink } from "../fault/shrink.ts"
import { type Fault, machinesOf } from "./Fault.ts"
import { type AnyOptions, faultsOf, machineNames } from "./Options.ts"
import type { Report } from "./Report.ts"
import { simulate } from "./Simulation.ts"

type FailingRun = AnyOptions & {
  readonly faults: ReadonlyArray<Fault>
  readonly rounds: number
}

/** The smallest failing run found, and the number of runs needed to find it. */
export interface SmallestRun {
  readonly options: AnyOptions & { readonly rounds: number }
  readonly report: Report<any, any>
  readonly runs: number
}

/** Lowers the number of nodes or clients, and drops the faults that name a removed machine. */
const withFewerMachines = (failing: FailingRun, counts: Partial<FailingRun>): FailingRun => {
  const smaller = { ...failing, ...counts }
  const { all } = machineNames(smaller)
  const faults = smaller.faults.filter((fault) =>
    machinesOf(fault).every((name) => all.includes(name))
  )
  return { ...smaller, faults }
}

const shrinkNodeCount: Shrinker<FailingRun> = Effect.fnUntraced(function* (failing, stillFails) {
  for (const nodeCount of [1, 3, 5]) {
    const smaller = withFewerMachines(failing, { nodes: nodeCount })
    if (nodeCount < failing.nodes && (yield* stillFails(smaller))) return smaller
  }
  return failing
})

/**
 * Searches upwards from 1 round, because short runs are fast. Bisection would not work: a run that passes
 * does not show that all shorter runs pass.
 */
const shrinkRounds: Shrinker<FailingRun> = Effect.fnUntraced(function* (failing, stillFails) {
  for (let roundCount = 1; roundCount < failing.rounds; roundCount = Math.ceil(roundCount * 1.5)) {
    const smaller = { ...failing, rounds: roundCount }
    if (yield* stillFails(smaller)) return smaller
  }
  return failing
})

const clientsMin = 1

const shrinkers: ReadonlyArray<Shrinker<FailingRun>> = [
  listShrinker<FailingRun, Fault>(
    ({ faults }) => faults,
    (run, faults) => ({ ...run, faults })
  ),
  numberShrinker<FailingRun>(
    ({ clients }) => clients,
    (run, clients) => withFewerMachines(run, { clients }),
    clientsMin
  ),
  shrinkNodeCount,
  shrinkRounds
]

/** Real I/O ("Stray") does not depend on the seed, and nondeterminism (SIM1) shows only in a second run. */
const unshrinkableRules = ["Stray", "SIM1"]

/**
 * Shrinks the run that produced `report`, in at most `runsMax` runs. Undefined if the run passed, its first
 * violation is of one of the `unshrinkableRules`, or the failure does not reproduce.
 */
export const shrinkRun = Effect.fnUntraced(function* (
  options: AnyOptions,
  report: Report<any, any>,
  runsMax: number = 100
): Effect.fn.Return<SmallestRun | undefined> {
  const rule = report.violations[0]?.rule
  if (rule === undefined || unshrinkableRules.includes(rule)) return undefined
  const failing: FailingRun = {
    ...options,
    faults: faultsOf(options),
    // If the run had no limit on rounds, its actual count becomes the limit, which can be lowered.
    rounds: options.rounds ?? Math.max(1, report.rounds)
  }
  let lastFailure = report
  const stillFails = (candidate: FailingRun) =>
    Effect.map(simulate(candidate), (candidateReport) => {
      const violatesSameRule = candidateReport.violations.some(
        (violation) => violation.rule === rule
      )
      if (violatesSameRule) lastFailure = candidateReport
      return violatesSameRule
    })
  // This check counts as one of the runs.
  if (!(yield* stillFails(failing))) return undefined
  const { smallest, runs } = yield* shrink(failing, shrinkers, stillFails, runsMax - 1)
  return { options: smallest, report: lastFailure, runs: runs + 1 }
})
