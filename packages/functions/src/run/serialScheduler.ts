/**
 * Keeps Effect's automatic yield from ending a serial run (FN68).
 *
 * Effect makes a fiber yield after a number of steps, which would cost the run its slot. Here the run's time share
 * decides at those points instead, as it does at a read.
 */
import type * as Fiber from "effect/Fiber"
import type { Scheduler } from "effect/Scheduler"
import type { Run } from "./ownRun.ts"

/** What a fast CPU takes for the steps between two yields, with their reads and writes by id. */
const yieldMs = 1
/** So that an endless loop also yields under a frozen clock. */
const skippedYieldsMax = 64

export class SerialScheduler implements Scheduler {
  readonly executionMode: Scheduler["executionMode"]
  readonly #inner: Scheduler
  readonly #run: Run

  constructor(inner: Scheduler, run: Run) {
    this.#inner = inner
    this.#run = run
    this.executionMode = this.#inner.executionMode
    run.host.timeshare.beginSlot(run.meter.task)
  }

  makeDispatcher() {
    return this.#inner.makeDispatcher()
  }

  shouldYield(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    return this.#inner.shouldYield(fiber) && !this.#mayContinue(fiber)
  }

  #mayContinue({ cache, currentOpCount }: Fiber.Fiber<unknown, unknown>): boolean {
    const { hasPaused, host, meter } = this.#run
    const yields = currentOpCount / cache.maxOpsBeforeYield
    if (hasPaused || yields < 1 || yields > skippedYieldsMax) return false
    if (!Number.isInteger(yields)) return true
    meter.task.slotWorkMs += yieldMs
    return host.timeshare.mayKeepSlot(meter.task)
  }
}
