/**
 * Runs your unmodified program in a deterministic simulation. The network, clocks, disks and scheduling are
 * seeded, and everything runs in one synchronous loop, so a seed always reproduces its failure.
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
 * A library that uses real promises, timers or sockets stalls in the simulation, and the report names the
 * stalled fiber. Replace such a library with a Layer.
 */
import * as Config from "effect/Config"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { describeFailure, describeSmallest, vitestCommand, type RepeatLine } from "./describe.ts"
import type { Fault } from "./Fault.ts"
import type { FaultPlan } from "./FaultPlan.ts"
import { InvalidRun, type Options, optionsProblem } from "./Options.ts"
import type { Report } from "./Report.ts"
import { shrinkRun, type Smallest } from "./shrinkRun.ts"
import { simulate } from "./Simulation.ts"

export type { Check, World } from "./Check.ts"
export type { Fault } from "./Fault.ts"
export type { FaultPlan } from "./FaultPlan.ts"
export type { Options } from "./Options.ts"
export type { Hardware, Services, SimClient as Client, SimNode as Node } from "./Program.ts"
export type { Broken, Report } from "./Report.ts"
export { invariant, linearizable, noErrors, noStalls, stateMachinesAgree } from "./Check.ts"
export { describeFailure as describe } from "./describe.ts"
export { disks, disksThatSyncWithin } from "./disks.ts"
export { InvalidRun } from "./Options.ts"

/**
 * Declares the faults of a run: either the kinds that the seed may draw from, or an explicit list.
 *
 * @category constructors
 * @since 0.1.0
 */
export const faults = <Faults extends FaultPlan | ReadonlyArray<Fault>>(of: Faults): Faults => of

/**
 * Lists the seeds to run: the `pinned` regression seeds, then `fresh` consecutive seeds starting at `from`
 * (default 1). The list is deterministic; change `from` to explore other seeds.
 *
 * @category constructors
 * @since 0.1.0
 */
export const seeds = (of: {
  readonly pinned?: ReadonlyArray<number>
  readonly fresh: number
  readonly from?: number
}): ReadonlyArray<number> => {
  const { pinned = [], fresh, from = 1 } = of
  return [...new Set([...pinned, ...Array.from({ length: fresh }, (_, at) => from + at)])]
}

/**
 * Runs one seed. Violations are listed in the report and do not fail the Effect.
 *
 * `InvalidRun`: the options are invalid, for example because a fault names an unknown node.
 *
 * @category constructors
 * @since 0.1.0
 */
export const run = <Input, Output, Extra = never>(
  options: Options<Input, Output, Extra>
): Effect.Effect<Report<Input, Output>, InvalidRun> =>
  Effect.gen(function* () {
    const problem = optionsProblem(options)
    if (problem !== undefined) return yield* new InvalidRun({ problem })
    const { report, strays } = yield* Effect.sync(() => simulate(options))
    // Let the real event loop tick, so that fibers waiting for a settled promise or finished I/O wake up and
    // are detected as "strays": fibers woken from outside the simulation.
    yield* Effect.repeat(Effect.yieldNow, { times: 3 })
    return withStrays(report, strays())
  })

const withStrays = (report: Report<any, any>, strays: ReadonlyArray<string>): Report<any, any> => {
  if (strays.length === 0) return report
  const detail = `something outside of the simulation woke ${strays.join(", ")}`
  const stray = { rule: "Stray", detail, atMs: report.simulatedMs }
  return { ...report, broken: [...report.broken, stray] }
}

/**
 * A failed run and its shrunk version: the same failure with as few faults, machines and operations as the
 * search could reach. `smallest` is undefined if the cause was outside the simulation.
 *
 * @category models
 * @since 0.1.0
 */
export interface Failure<Input, Output> {
  readonly report: Report<Input, Output>
  readonly smallest: Smallest | undefined
  /** A readable description. Its first line is the command that reproduces the failure. */
  readonly text: string
}

/**
 * @category models
 * @since 0.1.0
 */
export interface SearchOptions<in out Input, in out Output, Extra = never> extends Omit<
  Options<Input, Output, Extra>,
  "seed"
> {
  /**
   * To reproduce a failure, the environment variables `SEED` and `INTERLEAVE` override `seeds` and
   * `interleave`.
   */
  readonly seeds: ReadonlyArray<number>
  /** The maximum number of runs spent on shrinking a failure. Default 100. */
  readonly shrinkRunsMax?: number
  /** Formats the command that reproduces a failure. Default: `SEED=... INTERLEAVE=... npx vitest run`. */
  readonly repeat?: RepeatLine
}

/** One in this many seeds is run twice, and both runs must have the same `Report.hash` (SIM1). */
const runTwiceEvery = 20

/**
 * Runs the seeds until a run reports a violation, then shrinks that run.
 *
 * @category constructors
 * @since 0.1.0
 */
export const search = <Input, Output, Extra = never>(
  options: SearchOptions<Input, Output, Extra>
): Effect.Effect<Failure<Input, Output> | undefined, InvalidRun> =>
  Effect.gen(function* () {
    const { seeds: all, shrinkRunsMax, repeat = vitestCommand, ...rest } = options
    const seed = yield* readEnvironmentInt("SEED")
    const interleave = yield* readEnvironmentInt("INTERLEAVE")
    for (const [at, next] of (seed === undefined ? all : [seed]).entries()) {
      const chosen = { ...rest, seed: next, ...(interleave === undefined ? {} : { interleave }) }
      const report = yield* at % runTwiceEvery === 0 ? runTwice(chosen) : run(chosen)
      if (report.broken.length === 0) continue
      const text = describeFailure(report, repeat)
      const smallest = shrinkRun(chosen, report, shrinkRunsMax)
      if (smallest === undefined) return { report, smallest, text }
      return { report, smallest, text: `${text}\n\n${describeSmallest(smallest)}` }
    }
    return undefined
  })

/**
 * Like `run`, but runs the seed twice and reports a violation of determinism (SIM1) if the hashes differ.
 *
 * @category constructors
 * @since 0.1.0
 */
export const runTwice = <Input, Output, Extra = never>(
  options: Options<Input, Output, Extra>
): Effect.Effect<Report<Input, Output>, InvalidRun> =>
  Effect.gen(function* () {
    const report = yield* run(options)
    const again = yield* run(options)
    if (again.hash === report.hash || report.broken.length > 0) return report
    const detail = `a second run has hash ${again.hash}, the first ${report.hash}`
    return { ...report, broken: [{ rule: "SIM1", detail, atMs: report.simulatedMs }] }
  })

/**
 * The run of one seed reported a violation. `text` is that of its `Failure`.
 *
 * @category errors
 * @since 0.1.0
 */
export class SimulationFailed extends Schema.TaggedError<SimulationFailed>()("SimulationFailed", {
  text: Schema.String
}) {
  override get message() {
    return this.text
  }
}

/**
 * Like `search`, but fails with the description of the first failure. Intended for tests.
 *
 * @category constructors
 * @since 0.1.0
 */
export const passes = <Input, Output, Extra = never>(
  options: SearchOptions<Input, Output, Extra>
): Effect.Effect<void, InvalidRun | SimulationFailed> =>
  Effect.flatMap(search(options), (failure) =>
    failure === undefined ? Effect.void : Effect.fail(new SimulationFailed({ text: failure.text }))
  )

const readEnvironmentInt = (name: string) =>
  Config.option(Config.Int(name)).pipe(
    Effect.map(Option.getOrUndefined),
    Effect.mapError(({ message }) => new InvalidRun({ problem: `${name}: ${message}` }))
  )
