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
import * as Effect from "effect/Effect"
import * as Cause from "effect/Cause"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import type * as Fiber from "effect/Fiber"
import { makeWarnOnce } from "@distri/rpc/base/Options"
import * as Verdict from "@distri/rpc/base/Verdict"
import { childrenOf } from "@distri/rpc/base/effectInternals"
import { drive } from "../kernel/platform/drive.ts"
import { threadsAdvice } from "../kernel/advice.ts"
import type { Steps } from "../kernel/SimKernel.ts"
import { Random } from "../random/Random.ts"
import { type Check, type Digest, noStalls, type World as WorldView } from "./Check.ts"
import type { Fault } from "./Fault.ts"
import type { FaultInjector } from "./FaultInjector.ts"
import { type AnyOptions, durationMs, faultsOf, isFaultList, livenessPhaseMs } from "./Options.ts"
import type { Report } from "./Report.ts"
import { World } from "./World.ts"
import { findImpossibleKind } from "./survival.ts"
import type { Machine } from "./Machine.ts"
import { fiberName, unnamedFiber } from "../kernel/fiberName.ts"

const checkIntervalMs = 100

/** Runs one seed. `direct` replaces the standard phases, and returns the faults for the report. */
export const simulate = (
  options: AnyOptions,
  direct: (world: World) => Steps<ReadonlyArray<Fault>> = (world) => runWorld(world, options)
): Effect.Effect<Report<any, any>> =>
  Effect.suspend(() => {
    const world = new World(options)
    return Effect.map(drive(world.kernel, direct(world)), (faults) =>
      makeReport(world, options, faults)
    ).pipe(Effect.ensuring(Effect.sync(() => world.kernel.removals.forEach((remove) => remove()))))
  })

function* runWorld(world: World, options: AnyOptions): Steps<ReadonlyArray<Fault>> {
  const { check: checks = [noStalls] } = options
  const { kernel, journal, recorder } = world
  const faults = faultsOf(options)
  world.internet.isFaulty = faults.length > 0
  const injector = world.inject(faults)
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
  yield* runPhases(world, options, injector, checks, view)
  if (!world.hasFailed) {
    const { isVerifyBlocked, ...finalState } = yield* collectFinalState(world, options)
    if (!world.hasFailed) runChecks(world, checks, { ...view, ...finalState })
    if (!world.hasFailed && isVerifyBlocked)
      world.recordViolation("Verify", "verify did not run, because a client has not ended")
  }
  world.skipped = injector.skipped
  return faults
}

/** Describes the real I/O that simulated code has started, and what that has woken (SIM2). */
const describeStrays = ({ kernel: { realWork, externalWakeups } }: World): string =>
  [
    realWork.size > 0 && `the program started ${[...realWork].join(", and ")}`,
    externalWakeups.length > 0 &&
      `something outside of the simulation woke ${externalWakeups.join(", ")}`
  ]
    .filter((part) => part !== false)
    .join("; ")

const makeReport = (
  world: World,
  options: AnyOptions,
  faults: ReadonlyArray<Fault>
): Report<any, any> => {
  const { kernel, journal, recorder, nodes, clients, violations } = world
  if (kernel.stopReason !== undefined)
    world.recordViolation(kernel.stopReason.rule, kernel.stopReason.detail)
  const strays = describeStrays(world)
  // A run that has stopped at a stray operation has named it already.
  if (strays !== "" && kernel.stopReason?.rule !== "Stray")
    world.recordViolation("Stray", `${strays}. ${threadsAdvice(kernel.strayServices)}`)
  if (!world.hasFailed) checkReplicas(world)
  if (!world.hasFailed) checkPlan(world, options)
  return {
    seed: options.seed,
    interleave: options.interleave ?? options.seed,
    nodes: nodes.length,
    clients: clients.length,
    violations,
    hash: kernel.hash.value,
    events: kernel.eventCount,
    simulatedMs: Math.round(kernel.nowMs),
    rounds: recorder.roundsStarted,
    lastEvents: journal.recentEvents,
    history: recorder.history.operations,
    faults,
    skipped: world.skipped
  }
}

/** A replica repairs itself, so that no other check would show that it has differed. */
const checkReplicas = (world: World): void => {
  for (const node of world.nodes) {
    const problem = node.findReplicaProblem()
    if (problem !== undefined) world.recordViolation("ReplicaDiffers", `${node.name}: ${problem}`)
  }
}

const warnOnce = makeWarnOnce()

/** Only a run shows how the nodes are configured. No failure, since such plans have always been accepted. */
const checkPlan = (world: World, { canLose, faults = [] }: AnyOptions): void => {
  if (canLose !== undefined || isFaultList(faults)) return
  const problem = findImpossibleKind(faults, world.nodes)
  if (problem !== undefined) warnOnce(problem)
}

/** Runs the fault phase and the liveness phase, then waits for the clients to stop. */
function* runPhases(
  world: World,
  options: AnyOptions,
  injector: FaultInjector,
  checks: ReadonlyArray<Check<any, any>>,
  view: WorldView<any, any>
): Steps {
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
  yield* world.advance(durationMs(options), areClientsDone)
  injector.heal()
  world.internet.isFaulty = false
  yield* world.advance(livenessPhaseMs(options))
  // The clients finish their current round of `SimClient.untilEnd`, and start no other.
  recorder.isStopping = true
  // Also waits for all nodes to be up: the cloud may be slow to readmit one that crashed repeatedly.
  yield* world.advance(2 * livenessPhaseMs(options), () => areClientsDone() && areNodesUp())
}

/** Starts the machines at random times, so that the start order depends on the seed. */
const scheduleBoots = ({ net, kernel, machines }: World, { seed }: AnyOptions): void => {
  const random = new Random(seed, "start")
  for (const machine of machines) {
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
function* collectFinalState(
  world: World,
  options: AnyOptions
): Steps<Pick<WorldView<any, any>, "stalled" | "digests"> & { readonly isVerifyBlocked: boolean }> {
  const stalled = findStalls(world)
  const isVerifyBlocked = !(yield* tryVerify(world, options))
  const { digest } = options
  const digests =
    digest === undefined || world.hasFailed ? new Map() : yield* collectDigests(world, digest)
  return { stalled, digests, isVerifyBlocked }
}

/**
 * Runs the `verify` client, if any. Returns false if it cannot run because other clients are still running.
 */
function* tryVerify(world: World, options: AnyOptions): Steps<boolean> {
  const { clients, recorder } = world
  if (options.verify === undefined) return true
  if (clients.some(({ isDone }) => !isDone)) return false
  const clientIndex = clients.length
  const verify: AnyOptions["client"] = (client) =>
    Effect.flatMap(options.verify!(client), (result) => {
      // Its last call may well give `null` or 0.
      const no = result === false ? Verdict.refusalOf(result) : Verdict.slipOf(result)
      return no === undefined ? Effect.void : Effect.die(Verdict.errorOf("verify", no))
    })
  const verifier = world.makeClient(`c${clientIndex + 1}`, clientIndex, verify, "Verify")
  // Otherwise `SimClient.untilEnd` would start no round in `verify`.
  recorder.isStopping = false
  verifier.boot()
  yield* world.advance(livenessPhaseMs(options), () => verifier.isDone)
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
    const detail: unknown = problem(view)
    if (typeof detail === "string") world.recordViolation(rule, detail)
    else if (detail !== undefined) {
      const cure = "a check returns a string that describes the violation, or undefined"
      world.recordViolation(rule, `it returned ${Verdict.describe(detail)}; ${cure}`)
    }
  }
}

/** The number of attempts, one second apart, which gives lagging nodes time to catch up. */
const attemptsMax = 10

type ComputeDigest = NonNullable<AnyOptions["digest"]>

/**
 * Collects every node's summary of its state (`Program.digest`) at the end of a run, retrying while the
 * digests differ or a node fails to provide one.
 */
function* collectDigests(
  world: World,
  computeDigest: ComputeDigest
): Steps<ReadonlyMap<string, Digest>> {
  let digests = yield* collectOnce(world, computeDigest)
  for (let attempts = 1; attempts < attemptsMax && !allSucceedAndAgree(digests); attempts++) {
    yield* world.advance(1_000)
    digests = yield* collectOnce(world, computeDigest)
  }
  return digests
}

const allSucceedAndAgree = (digests: ReadonlyMap<string, Digest>): boolean => {
  const results = [...digests.values()]
  return results.every(Result.isSuccess) && new Set(results.map(Result.getOrThrow)).size === 1
}

function* collectOnce(
  world: World,
  computeDigest: ComputeDigest
): Steps<ReadonlyMap<string, Digest>> {
  const requests = world.nodes.map((node) => ({
    name: node.name,
    poll: startDigest(node, computeDigest)
  }))
  // Runs the simulation until all nodes have answered, for at most one second.
  yield* world.advance(1_000, () => requests.every(({ poll }) => poll() !== undefined))
  return new Map(
    requests.map(({ name, poll }) => [name, poll() ?? Result.fail("it does not answer")])
  )
}

/** Returns a function that polls for the digest. The digest is a failure if the node is down or starting. */
const startDigest = (node: Machine, computeDigest: ComputeDigest): (() => Digest | undefined) => {
  const { services } = node
  const fiber =
    services === undefined ? undefined : node.fork(Effect.provide(computeDigest, services))
  if (fiber === undefined) return () => Result.fail("it is not built")
  return () => {
    const exit = fiber.pollUnsafe()
    if (exit === undefined) return undefined
    return Exit.isSuccess(exit) ? Result.succeed(exit.value) : Result.fail(Cause.pretty(exit.cause))
  }
}

/**
 * Finds stalled nodes and clients (SIM2). A fiber that waits for something outside the simulation never
 * runs again: the kernel drops a task that arrives from there.
 *
 * Describes each node that has not finished starting and each stalled client. Called at the end of a run.
 */
const findStalls = (world: World): ReadonlyArray<string> =>
  [
    ...world.nodes.map(describeNodeStall),
    ...world.clients.map((client) =>
      client.isDone ? undefined : describeClientStall(world, client)
    )
  ].filter((problem) => problem !== undefined)

/** A node without a `fiber` is down. A node has `services` once its layer is built. */
const describeNodeStall = ({ fiber, name, services }: Machine): string | undefined =>
  fiber === undefined || services !== undefined
    ? undefined
    : `${name} is still not built, in ${innermostName(fiber)}`

/**
 * An unfinished client is stalled if one of its calls is still pending, or if it has no timer that could
 * resume it. A client that sleeps between calls is not stalled: it may be designed to run forever.
 */
const describeClientStall = ({ kernel, recorder }: World, client: Machine): string | undefined => {
  const { name, fiber, process } = client
  const isDown = fiber === undefined || process === undefined
  if (isDown) return undefined
  const location = `in ${innermostName(fiber)}`
  const pending = [...recorder.pendingCalls].findLast((call) => call.client === name)
  if (pending !== undefined) {
    const sinceMs = Math.round(pending.startedAtMs)
    return `${name} has been waiting since ${sinceMs} ms for the end of ${pending.description}, ${location}`
  }
  if (kernel.hasTimer(process)) return undefined
  return `${name} waits for something outside of the simulation, ${location}`
}

/** The name of the innermost named fiber, following the first running child at each level. */
const innermostName = (fiber: Fiber.Fiber<unknown, unknown>): string => {
  const [child] = [...childrenOf(fiber)].filter((candidate) => candidate.pollUnsafe() === undefined)
  const inner = child === undefined ? unnamedFiber : innermostName(child)
  return inner === unnamedFiber ? fiberName(fiber) : inner
}
