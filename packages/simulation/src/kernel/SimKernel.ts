/**
 * Runs ordinary Effect programs under simulated time, in one synchronous loop: run all ready tasks (callbacks
 * of Effect's scheduler, and due timers), advance to the next timer, repeat. The real event loop never ticks
 * during a run, so the run depends only on its seeds (SIM1).
 *
 * If several tasks are ready, a seeded random choice picks the next, because programs must not rely on the
 * order of fibers.
 *
 * **Gotchas**
 *
 * `drain`, which runs the ready tasks, is re-entrant, because a task may call it through the `flush` of its
 * scheduler (`SimProcess.ts`). The position in the ready queue is a field, so that a nested drain continues
 * from there and runs no task twice.
 */
import type * as Fiber from "effect/Fiber"
import type { Random } from "../random/Random.ts"
import type { Budget } from "./Budget.ts"
import { EventHash } from "./EventHash.ts"
import { fiberName } from "./fiberName.ts"
import type { SimProcess } from "./SimProcess.ts"
import { type Timer, TimerHeap } from "./TimerHeap.ts"

interface Task {
  readonly owner: SimProcess
  readonly run: () => void
  /** The timer that queued this task. An earlier task may still cancel it. */
  readonly timer?: Timer
}

/** Why a run stopped early. */
export interface Stop {
  readonly rule: "BudgetExceeded" | "Livelock" | "Thrown"
  readonly detail: string
}

interface Options {
  /** Chooses among ready tasks. Without it they run first in, first out. */
  readonly interleaving: Random | undefined
  readonly budget: Budget
  /** Real milliseconds, for the budget. */
  readonly realNowMs: () => number
}

/** The number of events between checks of the real-time budget. Reading the clock costs more than an event. */
const realTimeCheckEvery = 4_096

/** The most names that `SimKernel.strays` lists. */
const keptStrays = 20

export class SimKernel {
  nowMs = 0
  /** The number of tasks dispatched so far. */
  events = 0
  stopped: Stop | undefined = undefined
  readonly hash = new EventHash()
  private readonly options: Options
  private readonly startedMs: number
  private readonly timers = new TimerHeap()
  private readonly strayNames = new Set<string>()
  private ready: Array<Task> = []
  private head = 0
  private eventsBeforeInstant = 0
  private isInsideSimulation = false
  private lastFiber: Fiber.Fiber<unknown, unknown> | undefined = undefined

  constructor(options: Options) {
    this.options = options
    this.startedMs = options.realNowMs()
  }

  /** Names of "strays": fibers and tasks woken from outside, by a promise, a real timer or real I/O (SIM2). */
  get strays(): ReadonlyArray<string> {
    return [...this.strayNames]
  }

  /** Runs `body` as part of the simulation. A fiber that runs outside `enter` is reported as a stray. */
  enter<A>(body: () => A): A {
    const outer = this.isInsideSimulation
    this.isInsideSimulation = true
    try {
      return body()
    } finally {
      this.isInsideSimulation = outer
    }
  }

  /** Effect calls this before every operation of every fiber, so it also detects stray fibers. */
  shouldYield(fiber: Fiber.Fiber<unknown, unknown>, process: SimProcess): boolean {
    if (!this.isInsideSimulation) this.addStray(`${fiberName(fiber)} of ${process.name}`)
    this.lastFiber = fiber
    return fiber.currentOpCount >= fiber.cache.maxOpsBeforeYield
  }

  schedule(owner: SimProcess, run: () => void): void {
    if (!this.isInsideSimulation) this.addStray(`a task of ${owner.name}`)
    this.ready.push({ owner, run })
  }

  setTimer(owner: SimProcess, delayMs: number, fire: () => void): Timer {
    // Round to microseconds, so that floating-point error does not separate equal times.
    const atMs = Math.round((this.nowMs + delayMs) * 1_000) / 1_000
    return this.timers.set(Math.max(this.nowMs, atMs), owner, fire)
  }

  cancel(timer: Timer): void {
    timer.isCancelled = true
    this.timers.remove(timer)
  }

  /** Whether the process has a pending timer. */
  hasTimer(process: SimProcess): boolean {
    return this.timers.has(process)
  }

  /** Runs until nothing is ready. */
  drain(): void {
    this.enter(() => {
      while (this.head < this.ready.length && this.stopped === undefined) this.runNext()
      if (this.head < this.ready.length) return
      this.ready.length = 0
      this.head = 0
    })
  }

  /** Advances to `timeMs`. Returns early if the run is stopped or `isDone` returns true. */
  runUntil(timeMs: number, isDone: () => boolean = () => false): void {
    this.drain()
    while (this.timers.nextMs <= timeMs && this.stopped === undefined && !isDone()) {
      if (this.timers.nextMs > this.nowMs) this.eventsBeforeInstant = this.events
      this.nowMs = this.timers.nextMs
      this.hash.mix(Math.round(this.nowMs * 1_000))
      this.queueDueTimers()
      this.drain()
    }
    if (this.stopped === undefined && !isDone()) this.nowMs = Math.max(this.nowMs, timeMs)
  }

  /** Stops the run. Only the first reason is kept. */
  stop(rule: Stop["rule"], detail: string): void {
    this.stopped ??= { rule, detail }
  }

  /** Queues all due timers together, so that their order is randomized too. */
  private queueDueTimers(): void {
    while (this.timers.nextMs <= this.nowMs) {
      const timer = this.timers.take()
      this.ready.push({ owner: timer.owner, run: timer.fire, timer })
    }
  }

  private runNext(): void {
    const { interleaving } = this.options
    const waiting = this.ready.length - this.head
    if (interleaving !== undefined && waiting > 1) {
      const chosen = this.head + interleaving.below(waiting)
      const other = this.ready[this.head]!
      this.ready[this.head] = this.ready[chosen]!
      this.ready[chosen] = other
    }
    const { owner, run, timer } = this.ready[this.head++]!
    if (this.head >= 1_024) {
      this.ready = this.ready.slice(this.head)
      this.head = 0
    }
    if (timer?.isCancelled === true) return
    this.countEvent(owner)
    this.run(owner, run)
  }

  /** Fibers catch their program's exceptions, so an exception here is a bug in a plain callback. */
  private run(owner: SimProcess, task: () => void): void {
    try {
      owner.deliver(task)
    } catch (cause) {
      const trace = cause instanceof Error ? cause.stack : String(cause)
      this.stop("Thrown", `a task of ${owner.name} threw: ${trace}`)
    }
  }

  private countEvent(owner: SimProcess): void {
    this.events++
    this.hash.mix(owner.number)
    const { budget } = this.options
    if (this.events - this.eventsBeforeInstant > budget.instantMax) {
      const name = this.lastFiber === undefined ? "an unknown fiber" : fiberName(this.lastFiber)
      this.stop(
        "Livelock",
        `${budget.instantMax} tasks at ${this.nowMs} ms; the last task ran ${name} of ${owner.name}`
      )
    }
    if (this.events > budget.eventsMax) this.stopOverBudget(`${budget.eventsMax} events`)
    const isCheckDue = this.events % realTimeCheckEvery === 0
    if (isCheckDue && this.options.realNowMs() - this.startedMs > budget.realMs)
      this.stopOverBudget(`${budget.realMs} ms of real time`)
  }

  private stopOverBudget(limit: string): void {
    this.stop(
      "BudgetExceeded",
      `the run takes more than ${limit}; it reached ${Math.round(this.nowMs)} simulated ms in ${this.events} events`
    )
  }

  private addStray(name: string): void {
    if (this.strayNames.size < keptStrays) this.strayNames.add(name)
  }
}
