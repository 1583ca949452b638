/** Like `harness/simulated.ts`, but time stands still while a command reads a file, and it needs no test runner. */
import { Context, type Effect, type Fiber, Random as EffectRandom } from "effect"
import { setImmediate } from "node:timers/promises"
import { holdSynchronousDigest } from "../../../harness/holdDigest.ts"
import { defaultBudget } from "../../../simulation/src/kernel/Budget.ts"
import { SimKernel } from "../../../simulation/src/kernel/SimKernel.ts"
import { SimProcess } from "../../../simulation/src/kernel/SimProcess.ts"
import { simRandom } from "../../../simulation/src/kernel/simRandom.ts"
import { Random } from "../../../simulation/src/random/Random.ts"
import type { History } from "./history.ts"

const runMaxMs = 600_000

class Kernel extends SimKernel {
  turnMs = 0

  override schedule(owner: SimProcess, task: () => void): void {
    this.setTimer(owner, this.turnMs, task)
  }

  override shouldYield(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    return fiber.currentOpCount >= fiber.cache.maxOpsBeforeYield
  }
}

const usesFile = () => process.getActiveResourcesInfo().some((name) => /^FSReq|CloseReq/.test(name))
const never = new Int32Array(new SharedArrayBuffer(4))

export const simulate = async <A>(
  { seed, turnMs }: Pick<History, "seed" | "turnMs">,
  program: Effect.Effect<A>
) => {
  const kernel = new Kernel({ interleaving: undefined, budget: defaultBudget, realNowMs: () => 0 })
  kernel.turnMs = turnMs
  const services = Context.make(EffectRandom.Random, simRandom(new Random(seed, "run")))
  const releaseDigest = holdSynchronousDigest()
  const fiber = new SimProcess(kernel, "the model test", 0).start(program, services)
  try {
    while (fiber.pollUnsafe() === undefined) {
      const { eventCount, nowMs, stopReason } = kernel
      if (stopReason !== undefined || nowMs >= runMaxMs)
        throw new Error(`seed ${seed}: ${stopReason?.detail ?? "the run does not end"}`)
      await setImmediate()
      // A timer would wait ten times as long.
      if (usesFile()) Atomics.wait(never, 0, 0, 0.1)
      else kernel.runUntil(runMaxMs, () => kernel.eventCount > eventCount)
    }
  } finally {
    releaseDigest()
  }
  for (const remove of kernel.removals) remove()
  return fiber.pollUnsafe()!
}
