/** The options of `Sim.run`, with their defaults and validation. */
import * as Duration from "effect/Duration"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type { Budget } from "../kernel/Budget.ts"
import type { NetProfile } from "../net/NetProfile.ts"
import type { Check } from "./Check.ts"
import { Fault, isTermination, machinesOf } from "./Fault.ts"
import { drawFaults, type FaultPlan } from "./FaultPlan.ts"
import { Random } from "../random/Random.ts"
import { findInPlan, findInRun } from "./optionNames.ts"
import type { Hardware, Program } from "./Program.ts"
import type { ReplayCommand } from "./describe.ts"

/** @category models */
export interface Options<in out Input, in out Output, Extra = never> extends Program<
  Input,
  Output,
  Extra
> {
  /** Determines the network, the faults, and all random numbers of the programs. */
  readonly seed: number
  /** The seed that determines which of several ready fibers or timers runs next. Default: `seed`. */
  readonly interleave?: number
  /** The number of nodes, from 1 to 250. They are named n1, n2, and so on. */
  readonly nodes: number
  /** The number of clients, from 0 to 250. They are named c1, c2, and so on. */
  readonly clients: number
  /** The simulated duration of the fault phase, which ends early if all clients finish. Default 60 s. */
  readonly duration?: Duration.Input
  /**
   * The simulated duration of the liveness phase, in which the programs recover without faults. Afterwards,
   * clients get up to twice this time to stop, and nodes to finish starting. Default 20 s.
   */
  readonly livenessPhase?: Duration.Input
  /** The kinds of faults to draw, or an explicit list. Default: no faults. */
  readonly faults?: FaultPlan | ReadonlyArray<Fault>
  /** The maximum number of repetitions of `SimClient.untilEnd` per client. Default: unlimited. */
  readonly rounds?: number
  /** The checks that the run must pass. Default: `noStalls`. */
  readonly check?: ReadonlyArray<Check<Input, Output>>
  /**
   * Answers the program's calls of `fetch`. Requests and responses are delayed, and some get lost during the
   * fault phase of a run that has faults. Without it, a call of `fetch` fails the run.
   */
  readonly fetch?: (request: Request) => Response | Promise<Response>
  /** Overrides the limits on the run's events and real time. */
  readonly budget?: Partial<Budget>
  /** Overrides the network's properties, which are otherwise drawn from the seed. */
  readonly network?: Partial<NetProfile>
}

/** Options of any program. */
export interface AnyOptions extends Omit<Options<any, any, any>, "hardware"> {
  readonly hardware?: (name: string, random: Random, sharedRandom: Random) => Hardware<never>
}

/**
 * The options are invalid, so nothing was run.
 *
 * @category errors
 */
export class InvalidRun extends Schema.TaggedError<InvalidRun>()("InvalidRun", {
  problem: Schema.String
}) {
  override get message() {
    return `invalid simulation options: ${this.problem}`
  }
}

export const makeNames = (prefix: string, count: number): ReadonlyArray<string> =>
  Array.from({ length: count }, (_, index) => `${prefix}${index + 1}`)

/** The names of the nodes, and of all nodes and clients together. */
export const machineNames = ({ nodes, clients }: Pick<AnyOptions, "nodes" | "clients">) => ({
  nodes: makeNames("n", nodes),
  all: [...makeNames("n", nodes), ...makeNames("c", clients)]
})

export const durationMs = ({ duration = "60 seconds" }: Pick<AnyOptions, "duration">): number =>
  Duration.toMillis(Duration.fromInputUnsafe(duration))

export const livenessPhaseMs = ({
  livenessPhase = "20 seconds"
}: Pick<AnyOptions, "livenessPhase">): number =>
  Duration.toMillis(Duration.fromInputUnsafe(livenessPhase))

export const isFaultList = (faults: AnyOptions["faults"]): faults is ReadonlyArray<Fault> =>
  Array.isArray(faults)

/** Returns the explicit fault list, or draws one from the plan. */
export const faultsOf = (options: AnyOptions): ReadonlyArray<Fault> => {
  const { faults = [], seed } = options
  return isFaultList(faults)
    ? faults
    : drawFaults(seed, faults, machineNames(options), durationMs(options))
}

/** Returns an error message if the options are invalid. */
export const validateOptions = (options: AnyOptions): string | undefined => {
  const { seed, interleave = seed, nodes, clients, faults, rounds = Infinity } = options
  const misspelt = findInRun(options) ?? (isFaultList(faults) ? undefined : findInPlan(faults))
  if (misspelt !== undefined) return misspelt
  const integers = { seed, interleave, clients }
  for (const [name, value] of Object.entries(integers)) {
    if (!Number.isSafeInteger(value) || value < 0) {
      return `${name} has to be a whole number of 0 or more, and is ${value}`
    }
  }
  if (!Number.isSafeInteger(nodes) || nodes < 1 || nodes > 250) {
    return `nodes has to be a whole number from 1 to 250, and is ${nodes}`
  }
  if (clients > 250) return `clients has to be a whole number up to 250, and is ${clients}`
  if (!(rounds >= 0)) return `rounds has to be a number of 0 or more, and is ${rounds}`
  const durations = { duration: durationMs(options), livenessPhase: livenessPhaseMs(options) }
  for (const [name, ms] of Object.entries(durations)) {
    if (!(ms >= 0 && ms < Infinity)) return `${name} has to be finite and not negative`
  }
  const issue = isFaultList(faults) ? validateFaults(faults, machineNames(options).all) : undefined
  return issue ?? validateDisks(options)
}

const validateDisks = ({ faults = [], hardware, seed }: AnyOptions): string | undefined => {
  const fillsDisks = isFaultList(faults)
    ? faults.some(({ kind }) => kind === "fullDisk")
    : faults.fullDisks === true
  const random = new Random(seed, "validation")
  return fillsDisks && hardware?.("n1", random, random).setFull === undefined
    ? "full disks need the option hardware: Sim.disks, or hardware of your own that has setFull"
    : undefined
}

const isClient = (name: string): boolean => !name.startsWith("n")

/** A crashed node restarts after its `downMs`. A move restarts its nodes at their new addresses. */
const restartedMachines = (fault: Fault): ReadonlyArray<string> =>
  isTermination(fault) ? machinesOf(fault) : []

const decodeFault = Schema.decodeUnknownResult(Fault)

/** Returns an error message for the first invalid fault in a user-supplied list. */
export const validateFaults = (
  faults: ReadonlyArray<unknown>,
  names: ReadonlyArray<string>
): string | undefined => {
  for (const [index, fault] of faults.entries()) {
    const label = `fault ${index + 1} of ${faults.length}`
    const decoded = decodeFault(fault)
    if (Result.isFailure(decoded)) return `${label}: ${decoded.failure.message}`
    const unknownName = machinesOf(decoded.success).find((name) => !names.includes(name))
    if (unknownName !== undefined) {
      return `${label} names ${unknownName}, but the machines are ${names.join(", ")}`
    }
    const client = restartedMachines(decoded.success).find(isClient)
    if (client !== undefined) return `${label}: ${client} is a client, and only nodes can restart`
    if (decoded.success.kind === "fullDisk" && isClient(decoded.success.node))
      return `${label}: ${decoded.success.node} is a client, and only the disks of nodes fill up`
  }
  return undefined
}

/** @category models */
export interface SearchOptions<in out Input, in out Output, Extra = never> extends Omit<
  Options<Input, Output, Extra>,
  "seed"
> {
  /**
   * The seeds to run, in order. To reproduce a failure, the environment variables `SEED` and `INTERLEAVE`
   * override `seeds` and `interleave`, the seed of the scheduler.
   */
  readonly seeds: ReadonlyArray<number>
  /** The maximum number of runs spent on shrinking a failure. Default 100. */
  readonly shrinkRunsMax?: number
  /** Formats the command that reproduces a failure. Default: `SEED=... INTERLEAVE=... npx vitest run`. */
  readonly replayCommand?: ReplayCommand
}
