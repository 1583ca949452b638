/**
 * Runs your unmodified program in a deterministic simulation. The network, clocks, disks and scheduling are
 * seeded, and so are promises, timers and `Math.random`, so a seed always reproduces its failure.
 *
 * ```ts
 * const report = yield* Sim.run({
 *   seed: 41, nodes: 3, clients: 5,
 *   node: ({ address, others }) => CloudNode.layer(Services, { listen: address, seeds: others }),
 *   client: (client) => client.untilEnd(myWorkload(client)),
 *   faults: Sim.faults({ partitions: true, pauses: true }),
 *   check: [Sim.noStalls, Sim.linearizable(myModel)]
 * })
 * ```
 *
 * **Gotchas**
 *
 * A library that uses real files or sockets stalls in the simulation, and the report names the
 * stalled fiber. Replace such a library with a Layer.
 */
import * as Effect from "effect/Effect"
import { checker, list, nonNegative } from "@distri/rpc/base/Options"
import { describeFailure, describeSmallest } from "./program/describe.ts"
import type { Fault } from "./program/Fault.ts"
import type { FaultPlan } from "./program/FaultPlan.ts"
import { InvalidRun, type Options, type SearchOptions, validateOptions } from "./program/Options.ts"
import type { Report } from "./program/Report.ts"
import { shrinkRun, type SmallestRun } from "./program/shrinkRun.ts"
import { simulate } from "./program/Simulation.ts"
import { readEnvironmentInt, SimulationFailed } from "./program/SimulationFailed.ts"

export { type SearchOptions } from "./program/Options.ts"

export type { Check, World } from "./program/Check.ts"
export type { Fault } from "./program/Fault.ts"
export type { FaultPlan } from "./program/FaultPlan.ts"
export type { Options } from "./program/Options.ts"
export type { Hardware, Services, SimClient as Client, SimNode as Node } from "./program/Program.ts"
export type { Report, Violation } from "./program/Report.ts"
export { invariant, linearizable, noErrors, noStalls, stateMachinesAgree } from "./program/Check.ts"
export { describeFailure as describe } from "./program/describe.ts"
export { disks, disksThatSyncWithin } from "./program/disks.ts"
export { InvalidRun } from "./program/Options.ts"
export { SimulationFailed }
export { check, type CheckReport } from "./app/check.ts"
export type { CheckOptions, Invariant } from "./app/CheckOptions.ts"
export type { Exposure } from "./app/exposures/Exposure.ts"

/**
 * Declares the faults of a run: either the kinds that the seed may draw from, or an explicit list.
 *
 * @category constructors
 */
export const faults = <Faults extends FaultPlan | ReadonlyArray<Fault>>(
  planOrList: Faults
): Faults => planOrList

/**
 * Lists the seeds to run, each once: the `pinned` regression seeds, then `fresh` (a count) consecutive seeds,
 * starting at `from` (default 1). The list is deterministic; change `from` to explore other seeds.
 *
 * @category constructors
 */
export const seeds = (options: {
  readonly pinned?: ReadonlyArray<number>
  readonly fresh: number
  readonly from?: number
}): ReadonlyArray<number> => {
  checkSeeds(options)
  const { pinned = [], fresh, from = 1 } = options
  return [...new Set([...pinned, ...Array.from({ length: fresh }, (_, index) => from + index)])]
}

const checkSeeds = checker<Parameters<typeof seeds>[0]>("Sim.seeds", {
  pinned: list,
  fresh: nonNegative,
  from: nonNegative
})

/**
 * Runs one seed. Violations are listed in the report and do not fail the Effect.
 *
 * `InvalidRun`: the options are invalid, for example because a fault names an unknown node.
 *
 * @category constructors
 */
export const run = <Input, Output, Extra = never>(
  options: Options<Input, Output, Extra>
): Effect.Effect<Report<Input, Output>, InvalidRun> =>
  Effect.gen(function* () {
    const problem = validateOptions(options)
    if (problem !== undefined) return yield* new InvalidRun({ problem })
    return yield* simulate(options)
  })

const addViolation = (report: Report<any, any>, rule: string, detail: string): Report<any, any> => {
  const violations = [...report.violations, { rule, detail, atMs: report.simulatedMs }]
  return { ...report, violations }
}

/**
 * A failed run and its shrunk version: the same failure with as few faults, machines and operations as
 * shrinking could reach. `smallest` is undefined if the run was nondeterministic (SIM1), was woken from
 * outside the simulation, or did not fail again.
 *
 * @category models
 */
export interface Failure<Input, Output> {
  readonly report: Report<Input, Output>
  readonly smallest: SmallestRun | undefined
  /** A readable description. Its first line is the command that reproduces the failure. */
  readonly text: string
}

/** One in this many seeds is run twice, and both runs must have the same `Report.hash` (SIM1). */
const determinismCheckInterval = 20

/**
 * Runs the seeds until a run reports a violation, then shrinks that run.
 *
 * @category constructors
 */
export const search = <Input, Output, Extra = never>(
  options: SearchOptions<Input, Output, Extra>
): Effect.Effect<Failure<Input, Output> | undefined, InvalidRun> =>
  Effect.gen(function* () {
    if (!Array.isArray(options.seeds))
      return yield* new InvalidRun({
        problem: "a search takes seeds, a list: Sim.seeds({ fresh: 20 })"
      })
    const { seeds, shrinkRunsMax, replayCommand, ...rest } = options
    const seedOverride = yield* readEnvironmentInt("SEED")
    const interleaveOverride = yield* readEnvironmentInt("INTERLEAVE")
    const seedsToRun = seedOverride === undefined ? seeds : [seedOverride]
    for (const [index, seed] of seedsToRun.entries()) {
      const runOptions = {
        ...rest,
        seed,
        ...(interleaveOverride === undefined ? {} : { interleave: interleaveOverride })
      }
      const checksDeterminism = index % determinismCheckInterval === 0
      const report = yield* checksDeterminism ? runTwice(runOptions) : run(runOptions)
      if (report.violations.length === 0) continue
      const text = describeFailure(report, replayCommand)
      const smallest = yield* shrinkRun(runOptions, report, shrinkRunsMax)
      if (smallest === undefined) return { report, smallest, text }
      return { report, smallest, text: `${text}\n\n${describeSmallest(smallest)}` }
    }
    return undefined
  })

/**
 * Like `run`, but runs the seed twice. If the first run passes and the hashes differ, reports a violation of
 * determinism (SIM1).
 *
 * @category constructors
 */
export const runTwice = <Input, Output, Extra = never>(
  options: Options<Input, Output, Extra>
): Effect.Effect<Report<Input, Output>, InvalidRun> =>
  Effect.gen(function* () {
    const report = yield* run(options)
    const secondRun = yield* run(options)
    if (secondRun.hash === report.hash || report.violations.length > 0) return report
    const detail = `a second run has hash ${secondRun.hash}, the first ${report.hash}. Look for state that outlives a run, such as a cache, a limiter or a pool of random ids at the top of a module, and for a Date.now or Math.random that was saved before the run`
    return addViolation(report, "SIM1", detail)
  })

/**
 * Like `search`, but fails with the description of the first failure. Intended for tests.
 *
 * @category constructors
 */
export const passes = <Input, Output, Extra = never>(
  options: SearchOptions<Input, Output, Extra>
): Effect.Effect<void, InvalidRun | SimulationFailed> =>
  Effect.flatMap(search(options), (failure) =>
    failure === undefined ? Effect.void : Effect.fail(new SimulationFailed({ text: failure.text }))
  )
