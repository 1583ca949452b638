/**
 * Shrinks a failing run to fewer faults, clients, nodes and rounds that still violate the same rule. The seed
 * is kept, so the remaining parts draw the same random numbers (SIM6).
 */
import { type Axis, count, items, shrink } from "../fault/shrink.ts"
import { type Fault, machinesOf } from "./Fault.ts"
import { type AnyOptions, faultsOf, namesOf } from "./Options.ts"
import type { Report } from "./Report.ts"
import { simulate } from "./Simulation.ts"

type Failing = AnyOptions & {
  readonly faults: ReadonlyArray<Fault>
  readonly rounds: number
}

/** The smallest failing run found, and the number of runs needed to find it. */
export interface Smallest {
  readonly options: AnyOptions & { readonly rounds: number }
  readonly report: Report<any, any>
  readonly runs: number
}

/** Lowers the number of nodes or clients, and drops the faults that name a removed machine. */
const fewer = (failing: Failing, machines: Partial<Failing>): Failing => {
  const smaller = { ...failing, ...machines }
  const { all } = namesOf(smaller)
  const faults = smaller.faults.filter((fault) =>
    machinesOf(fault).every((name) => all.includes(name))
  )
  return { ...smaller, faults }
}

const nodes: Axis<Failing> = (failing, breaks) => {
  for (const size of [1, 3, 5]) {
    const smaller = fewer(failing, { nodes: size })
    if (size < failing.nodes && breaks(smaller)) return smaller
  }
  return failing
}

/**
 * These violations are detected after `simulate` returns, or by comparing two runs, so they cannot be shrunk.
 */
const fromOutside = ["Stray", "SIM1"]

/**
 * Searches upwards from 1: short runs are fast, and the result of a long run does not predict shorter ones.
 */
const rounds: Axis<Failing> = (failing, breaks) => {
  for (let few = 1; few < failing.rounds; few = Math.ceil(few * 1.5)) {
    const smaller = { ...failing, rounds: few }
    if (breaks(smaller)) return smaller
  }
  return failing
}

const axes: ReadonlyArray<Axis<Failing>> = [
  items<Failing, Fault>(
    ({ faults }) => faults,
    (from, faults) => ({ ...from, faults })
  ),
  count<Failing>(
    ({ clients }) => clients,
    (from, clients) => fewer(from, { clients }),
    1
  ),
  nodes,
  rounds
]

/**
 * Shrinks the run that produced `report`, in at most `runsMax` runs. Undefined if the failure does not
 * reproduce.
 */
export const shrinkRun = (
  options: AnyOptions,
  report: Report<any, any>,
  runsMax = 100
): Smallest | undefined => {
  const rule = report.broken[0]?.rule
  if (rule === undefined || fromOutside.includes(rule)) return undefined
  const failing: Failing = {
    ...options,
    faults: faultsOf(options),
    // Replace "unlimited" with the actual count, which can be lowered.
    rounds: options.rounds ?? Math.max(1, report.rounds)
  }
  let last = report
  const breaks = (candidate: Failing): boolean => {
    const found = simulate(candidate).report
    const isSame = found.broken.some((broken) => broken.rule === rule)
    if (isSame) last = found
    return isSame
  }
  if (!breaks(failing)) return undefined
  const { smallest, runs } = shrink(failing, axes, breaks, runsMax - 1)
  return { options: smallest, report: last, runs: runs + 1 }
}
