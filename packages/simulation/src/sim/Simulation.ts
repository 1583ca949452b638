/**
 * Drives one run through its phases, from starting the nodes to the final checks. The second row shows the
 * option that limits each phase.
 *
 * ```
 *   faults and clients | faults are over, clients go on |   clients end   | verify | digests | checks
 *        duration      |            healing             | up to 2 healing | healing
 * ```
 *
 * A run depends only on its options (SIM1). The real clock is read only to enforce the budget.
 */
import { Random } from "../random/Random.ts"
import { type Check, noStalls, type World } from "./Check.ts"
import { digestsOf } from "./digests.ts"
import { Faults } from "./Faults.ts"
import { type AnyOptions, durationMs, faultsOf, healingMs } from "./Options.ts"
import type { Report } from "./Report.ts"
import { Stage } from "./Stage.ts"
import { stalled } from "./stalls.ts"

const checkEveryMs = 100

/** The report of a run, and the fibers and tasks that have been woken from outside the simulation so far. */
export interface Ran {
  readonly report: Report<any, any>
  readonly strays: () => ReadonlyArray<string>
}

export const simulate = (options: AnyOptions): Ran => {
  const { check = [noStalls] } = options
  const stage = new Stage(options)
  const { kernel, journal, recorder, nodes, clients, broken } = stage
  const faultList = faultsOf(options)
  const world: World<any, any> = {
    get nowMs() {
      return kernel.nowMs
    },
    history: () => recorder.history.operations,
    stalled: [],
    digests: new Map(),
    errors: journal.errors
  }
  live(stage, options, faultList, check, world)
  if (!stage.isOver) {
    const { isVerified, ...ended } = conclude(stage, options)
    if (!stage.isOver) judge(stage, check, { ...world, ...ended })
    if (!stage.isOver && !isVerified)
      stage.breakRule("Verify", "it did not run, since some client has not ended")
  }
  if (kernel.stopped !== undefined) stage.breakRule(kernel.stopped.rule, kernel.stopped.detail)
  const report: Report<any, any> = {
    seed: options.seed,
    interleave: options.interleave ?? options.seed,
    nodes: nodes.length,
    clients: clients.length,
    broken,
    hash: kernel.hash.value,
    events: kernel.events,
    simulatedMs: Math.round(kernel.nowMs),
    rounds: recorder.roundsBegun,
    lastEvents: journal.last,
    history: recorder.history.operations,
    faults: faultList
  }
  return { report, strays: () => kernel.strays }
}

/** Runs the fault phase and the liveness phase, then waits for the clients to stop. */
const live = (
  stage: Stage,
  options: AnyOptions,
  faultList: Report["faults"],
  check: ReadonlyArray<Check<any, any>>,
  world: World<any, any>
): void => {
  const { net, journal, recorder, nodes, clients, places } = stage
  // Without clients, the nodes run for the full duration.
  const areDone = () => clients.length > 0 && clients.every(({ isDone }) => isDone)
  const machines = new Map([...nodes, ...clients].map((machine) => [machine.name, machine]))
  const faults = new Faults(net, journal, machines, places, faultList, options.canLose)
  watch(
    stage,
    check.filter(({ when }) => when === "always"),
    world
  )
  start(stage, options)
  stage.advance(durationMs(options), areDone)
  faults.heal()
  stage.advance(healingMs(options))
  recorder.isEnding = true
  // A node that crashed repeatedly may have to wait before the cluster admits it again.
  stage.advance(
    2 * healingMs(options),
    () => areDone() && nodes.every(({ services }) => services !== undefined)
  )
}

/** Starts the machines at random times, so that the start order depends on the seed. */
const start = ({ net, kernel, nodes, clients }: Stage, { seed }: AnyOptions): void => {
  const random = new Random(seed, "start")
  for (const machine of [...nodes, ...clients]) {
    kernel.setTimer(net.process, random.between(0, 50), () => machine.boot())
  }
}

const watch = (
  stage: Stage,
  check: ReadonlyArray<Check<any, any>>,
  world: World<any, any>
): void => {
  if (check.length === 0) return
  const { kernel, net } = stage
  const look = () => {
    judge(stage, check, world)
    if (!stage.isOver) kernel.setTimer(net.process, checkEveryMs, look)
  }
  kernel.setTimer(net.process, checkEveryMs, look)
}

/** Finds stalls, runs `verify` and collects the digests, for the final checks. */
const conclude = (
  stage: Stage,
  options: AnyOptions
): Pick<World<any, any>, "stalled" | "digests"> & { readonly isVerified: boolean } => {
  const standing = stalled(stage)
  const isVerified = verify(stage, options)
  const { digest } = options
  const digests = digest === undefined || stage.isOver ? new Map() : digestsOf(stage, digest)
  return { stalled: standing, digests, isVerified }
}

/**
 * Runs the `verify` client, if any. Returns false if it cannot run because other clients are still running.
 */
const verify = (stage: Stage, options: AnyOptions): boolean => {
  const { clients, recorder } = stage
  if (options.verify === undefined) return true
  if (clients.some(({ isDone }) => !isDone)) return false
  const { length } = clients
  const last = stage.makeClient(`c${length + 1}`, length, options.verify, "Verify")
  recorder.isEnding = false
  last.boot()
  stage.advance(healingMs(options), () => last.isDone)
  if (!stage.isOver && !last.isDone) {
    stage.breakRule("Verify", `it did not end within ${healingMs(options)} ms`)
  }
  return true
}

const judge = (
  stage: Stage,
  check: ReadonlyArray<Check<any, any>>,
  world: World<any, any>
): void => {
  for (const { rule, problem } of check) {
    const detail = problem(world)
    if (detail !== undefined) stage.breakRule(rule, detail)
  }
}
