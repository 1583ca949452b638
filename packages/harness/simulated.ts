/**
 * Runs tests in simulated time, on the kernel of the simulator: a wait costs nothing, and each run is the
 * same, however busy the machine is. `SEED=2` gives a test other random numbers.
 *
 * **Gotcha**: time does not wait for a socket, a file or WebCrypto. A test that uses them needs `it.live`.
 */
import { loadLazyModules } from "@distri/rpc/base/lazyModule"
import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as EffectRandom from "effect/Random"
import type * as Scope from "effect/Scope"
import { differenceOf, OnAdopted } from "./adoption.ts"
import { holdSynchronousDigest } from "./holdDigest.ts"
import { defaultBudget } from "../simulation/src/kernel/Budget.ts"
import { SimKernel } from "../simulation/src/kernel/SimKernel.ts"
import { SimProcess } from "../simulation/src/kernel/SimProcess.ts"
import { simRandom } from "../simulation/src/kernel/simRandom.ts"
import { Random } from "../simulation/src/random/Random.ts"

type Test = Effect.Effect<unknown, unknown, Scope.Scope>

const seed = Number(process.env["SEED"] ?? 1)
const turnMs = 2
const testMaxMs = 900_000

/** `rerun.ts` replaces `register`, to run tagged tests against real servers. */
export const runner = {
  register: (name: string, test: () => Test): void => it.live(name, () => run(test()))
}

/** In the place of `it.live`. */
export const simulated = (name: string, test: () => Test) => runner.register(name, test)

simulated.each =
  <A>(cases: ReadonlyArray<A>) =>
  (name: string, test: (one: A) => Test) =>
    it.live.each(cases)(name, (one) => run(test(one)))

const Compute = Context.Reference<(ms: number) => void>("harness/Compute", {
  defaultValue: () => () => assert.fail("compute needs simulated time")
})

/** Holds the thread for `ms`, as a computation does. Timers that become due meanwhile fire late. */
export const compute = (ms: number) => Effect.map(Compute, (advance) => advance(ms))

/** Each turn takes time, as in an event loop. Otherwise a timer could never fire in the midst of a call. */
class Kernel extends SimKernel {
  override schedule(owner: SimProcess, task: () => void): void {
    this.setTimer(owner, turnMs, task)
  }

  /** Without the search for strays: microtasks are expected here. */
  override shouldYield(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    return fiber.currentOpCount >= fiber.cache.maxOpsBeforeYield
  }
}

const run = Effect.fnUntraced(function* (test: Test) {
  yield* loadLazyModules
  yield* Effect.acquireRelease(Effect.sync(holdSynchronousDigest), (release) =>
    Effect.sync(release)
  )
  const kernel = new Kernel({ interleaving: undefined, budget: defaultBudget, realNowMs: () => 0 })
  let difference: string | undefined
  const services = Context.make(EffectRandom.Random, simRandom(new Random(seed, "test"))).pipe(
    Context.add(Compute, (ms) => void (kernel.nowMs += ms)),
    Context.add(OnAdopted, (...adoption) => void (difference ??= differenceOf(...adoption)))
  )
  const fiber = new SimProcess(kernel, "the test", 0).start(Effect.scoped(test), services)
  while (fiber.pollUnsafe() === undefined) {
    const { eventCount, nowMs, stopReason } = kernel
    if (difference !== undefined) assert.fail(difference)
    if (stopReason !== undefined) assert.fail(stopReason.detail)
    if (nowMs >= testMaxMs) assert.fail(`the test still waits after ${nowMs} simulated ms`)
    // `MemoryTransport` sends in microtasks. All of them run before time goes on.
    yield* Effect.yieldNow
    kernel.runUntil(testMaxMs, () => kernel.eventCount > eventCount)
  }
  yield* Fiber.join(fiber)
}, Effect.scoped)
