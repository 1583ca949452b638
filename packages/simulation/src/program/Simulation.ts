/**
 * Drives one run through its phases, from starting the nodes to the final checks. The second row of the
 * diagram shows the option that limits each phase.
 *
 * ```
 *   fault phase | liveness phase |   clients stop    |    verify     | digests | checks
 *    duration   | livenessPhase  | 2 * livenessPhase | livenessPhase |
 * ```
 *
 * In the liveness phase the nodes recover without faults. `Program.ts` explains `verify` and the digests. A
 * run depends only on its options (SIM1). The real clock is read only to enforce `Budget.realMs`.
 */
import { withSynchronousDigest as withSynchronousSha256 } from "../kernel/synchronousDigest.ts"
import { Random } from "../random/Random.ts"
import { type Check, noStalls, type World as WorldView } from "./Check.ts"
import { collectDigests } from "./digests.ts"
import { FaultInjector } from "./FaultInjector.ts"
import { type AnyOptions, durationMs, faultsOf, isFaultList, livenessPhaseMs } from "./Options.ts"
import type { Report } from "./Report.ts"
import { World } from "./World.ts"
import { findStalls } from "./stalls.ts"
import { findImpossibleKind } from "./survival.ts"

const checkIntervalMs = 100

export interface RunResult {
  readonly report: Report<any, any>
  /** The fibers and tasks woken from outside the simulation so far. The list can grow after the run. */
  readonly externalWakeups: () => ReadonlyArray<string>
}

export const simulate = (options: AnyOptions): RunResult =>
  withSynchronousSha256(() => runWorld(options))

const runWorld = (options: AnyOptions): RunResult => {
  const { check: checks = [noStalls] } = options
  const world = new World(options)
  const { kernel, journal, recorder, nodes, clients, violations } = world
  const faults = faultsOf(options)
  const machines = new Map([...nodes, ...clients].map((machine) => [machine.name, machine]))
  const { net, addressPool } = world
  const injector = new FaultInjector(net, journal, machines, addressPool, faults, options.canLose)
  // Only the final checks get `stalled` and `digests` filled in.
  const view: WorldView<any, any> = {
    get nowMs() {
      return kernel.nowMs
    },
    history: () => recorder.history.operations,
    stalled: [],
    digests: new Map(),
    errors: journal.errors,
    healthyForMs: (names) => injector.healthyForMs(names),
    running: () => injector.running()
  }
  runPhases(world, options, injector, checks, view)
  if (!world.hasFailed) {
    const { isVerifyBlocked, ...finalState } = collectFinalState(world, options)
    if (!world.hasFailed) runChecks(world, checks, { ...view, ...finalState })
    if (!world.hasFailed && isVerifyBlocked)
      world.recordViolation("Verify", "verify did not run, because a client has not ended")
  }
  if (kernel.stopReason !== undefined)
    world.recordViolation(kernel.stopReason.rule, kernel.stopReason.detail)
  if (!world.hasFailed) checkPlan(world, options)
  const report: Report<any, any> = {
    seed: options.seed,
    interleave: options.interleave ?? options.seed,
    nodes: nodes.length,
    clients: clients.length,
    violations,
    // The deprecated name of `violations`.
    broken: violations,
    hash: kernel.hash.value,
    events: kernel.eventCount,
    simulatedMs: Math.round(kernel.nowMs),
    rounds: recorder.roundsStarted,
    lastEvents: journal.recentEvents,
    history: recorder.history.operations,
    faults,
    skipped: injector.skipped
  }
  return { report, externalWakeups: () => kernel.externalWakeups }
}

/** Only a run shows how the nodes are configured. */
const checkPlan = (world: World, { canLose, faults = [] }: AnyOptions): void => {
  if (canLose !== undefined || isFaultList(faults)) return
  const problem = findImpossibleKind(faults, world.nodes)
  if (problem !== undefined) world.recordViolation("ImpossibleFault", problem)
}

/** Runs the fault phase and the liveness phase, then waits for the clients to stop. */
const runPhases = (
  world: World,
  options: AnyOptions,
  injector: FaultInjector,
  checks: ReadonlyArray<Check<any, any>>,
  view: WorldView<any, any>
): void => {
  const { recorder, nodes, clients } = world
  // Without clients, the nodes run for the full duration.
  const areClientsDone = () => clients.length > 0 && clients.every(({ isDone }) => isDone)
  const areNodesUp = () => nodes.every(({ services }) => services !== undefined)
  checkPeriodically(
    world,
    checks.filter(({ when }) => when === "always"),
    view
  )
  scheduleBoots(world, options)
  world.advance(durationMs(options), areClientsDone)
  injector.heal()
  world.advance(livenessPhaseMs(options))
  // The clients finish their current round of `SimClient.untilEnd`, and start no other.
  recorder.isStopping = true
  // Also waits for all nodes to be up: the cloud may be slow to readmit one that crashed repeatedly.
  world.advance(2 * livenessPhaseMs(options), () => areClientsDone() && areNodesUp())
}

/** Starts the machines at random times, so that the start order depends on the seed. */
const scheduleBoots = ({ net, kernel, nodes, clients }: World, { seed }: AnyOptions): void => {
  const random = new Random(seed, "start")
  for (const machine of [...nodes, ...clients]) {
    kernel.setTimer(net.process, random.between(0, 50), () => machine.boot())
  }
}

const checkPeriodically = (
  world: World,
  checks: ReadonlyArray<Check<any, any>>,
  view: WorldView<any, any>
): void => {
  if (checks.length === 0) return
  const { kernel, net } = world
  const poll = () => {
    runChecks(world, checks, view)
    if (!world.hasFailed) kernel.setTimer(net.process, checkIntervalMs, poll)
  }
  kernel.setTimer(net.process, checkIntervalMs, poll)
}

/** Finds stalled nodes and clients, runs `verify` and collects the digests, for the final checks. */
const collectFinalState = (
  world: World,
  options: AnyOptions
): Pick<WorldView<any, any>, "stalled" | "digests"> & { readonly isVerifyBlocked: boolean } => {
  const stalled = findStalls(world)
  const isVerifyBlocked = !tryVerify(world, options)
  const { digest } = options
  const digests =
    digest === undefined || world.hasFailed ? new Map() : collectDigests(world, digest)
  return { stalled, digests, isVerifyBlocked }
}

/**
 * Runs the `verify` client, if any. Returns false if it cannot run because other clients are still running.
 */
const tryVerify = (world: World, options: AnyOptions): boolean => {
  const { clients, recorder } = world
  if (options.verify === undefined) return true
  if (clients.some(({ isDone }) => !isDone)) return false
  const clientIndex = clients.length
  const verifier = world.makeClient(`c${clientIndex + 1}`, clientIndex, options.verify, "Verify")
  // Otherwise `SimClient.untilEnd` would start no round in `verify`.
  recorder.isStopping = false
  verifier.boot()
  world.advance(livenessPhaseMs(options), () => verifier.isDone)
  if (!world.hasFailed && !verifier.isDone) {
    world.recordViolation("Verify", `verify did not end within ${livenessPhaseMs(options)} ms`)
  }
  return true
}

const runChecks = (
  world: World,
  checks: ReadonlyArray<Check<any, any>>,
  view: WorldView<any, any>
): void => {
  for (const { rule, problem } of checks) {
    const detail = problem(view)
    if (detail !== undefined) world.recordViolation(rule, detail)
  }
}
