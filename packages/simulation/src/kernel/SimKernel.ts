/**
 * Runs programs under simulated time, in one loop: run all ready tasks (callbacks of Effect's scheduler, and
 * due timers), advance to the next timer, repeat. After a task that leaves microtasks, the loop pauses until
 * they have run (`drive.ts`). Nothing else comes in between, so the run depends only on its seeds (SIM1).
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
import { InProcessThread } from "@distri/rpc/threads/InProcessThread"
import type * as Fiber from "effect/Fiber"
import type { Random } from "../random/Random.ts"
import type { Budget } from "./Budget.ts"
import { EventHash } from "./EventHash.ts"
import { fiberName } from "./fiberName.ts"
import { serviceIn } from "./advice.ts"
import type { NativeWork } from "./NativeWork.ts"
import type { SimProcess } from "./SimProcess.ts"
import { type Timer, TimerHeap } from "./TimerHeap.ts"

interface Task {
  readonly owner: SimProcess
  readonly run: () => void
  /** The timer that queued this task. An earlier task may still cancel it. */
  readonly timer?: Timer
}

/** Why a run stopped early. */
export interface StopReason {
  readonly rule: "BudgetExceeded" | "Livelock" | "Stray" | "Thrown"
  readonly detail: string
}

/** A part of a run. It yields whenever the real event loop must turn. */
export type Steps<A = void> = Generator<void, A>

/** Runs `steps` at once. No microtask runs meanwhile. */
export const runWithoutTurns = <A>(steps: Steps<A>): A => {
  while (true) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

interface Options {
  /** Determines `Math.random` and the platform's other random numbers. Default 0. */
  readonly seed?: number
  /** Chooses among ready tasks. Without it they run first in, first out. */
  readonly interleaving: Random | undefined
  readonly budget: Budget
  /** Real milliseconds, for the budget. */
  readonly realNowMs: () => number
}

/** Events between two checks of the real-time budget. Reading the clock costs more than an event. */
const realTimeCheckInterval = 4_096

/** Events between two turns of the real event loop, in which a test can time out. */
const turnEventsMax = 2_048

const externalWakeupNamesMax = 20

/** The number of dispatched tasks at which the ready queue drops them from its array. */
const compactionThreshold = 1_024

export class SimKernel {
  /** Of the metrics that its processes have registered. */
  readonly removals = new Set<() => void>()
  nowMs = 0
  /** The number of events (dispatched tasks) so far. */
  eventCount = 0
  stopReason: StopReason | undefined = undefined
  /** A hash of the events so far, which reveals that two runs differ (SIM1). */
  readonly hash = new EventHash()
  /** The process whose code runs, or ran last. */
  currentProcess: SimProcess | undefined = undefined
  /** Whether the current task may have queued microtasks. */
  hasMicrotasks = false
  /** If false, `hasMicrotasks` is assumed of every task. */
  seesPromises = true
  /** Whether tasks of this run, or their microtasks, are running. */
  isInTurn = false
  /** What the platform is computing. The run waits for each in order, and calls the function that it gives. */
  readonly computations: Array<Promise<() => void>> = []
  /** The kinds of real I/O that simulated code has started (SIM2). */
  readonly realWork = new Set<string>()
  /** The services, other than threaded ones, whose handlers were woken from outside the simulation (SIM75). */
  readonly strayServices = new Set<string>()
  /** Undefined until the run starts a thread. */
  nativeWork: NativeWork | undefined = undefined
  /** If a thread's code is running, returns true, and calls `release` in a later turn. */
  holdThreadTask: ((release: () => void) => boolean) | undefined = undefined
  /** See `OnNativeWait`. */
  onNativeWait: ((names: string) => void) | undefined = undefined
  internet:
    | {
        readonly onFetch: unknown
        fetch(
          caller: SimProcess,
          args: [input: string | URL | Request, init?: RequestInit | undefined]
        ): Promise<Response>
      }
    | undefined = undefined
  /** See `OnAdvance`. */
  onAdvance: ((nowMs: number, eventCount: number) => void) | undefined = undefined
  /** See `OnChecked`. */
  onChecked: (() => void) | undefined = undefined
  readonly seed: number
  private readonly afterTurn: Array<() => void> = []
  private eventCountAtLastTurn = 0
  private microtaskCount = 0
  private readonly options: Options
  private readonly realStartMs: number
  private readonly timers = new TimerHeap()
  private readonly externalWakeupNames = new Set<string>()
  private readyQueue: Array<Task> = []
  /** The index of the next task in `readyQueue`. */
  private head = 0
  private eventCountAtLastAdvance = 0
  private isInsideSimulation = false
  private lastFiber: Fiber.Fiber<unknown, unknown> | undefined = undefined

  constructor(options: Options) {
    this.options = options
    this.seed = options.seed ?? 0
    this.realStartMs = options.realNowMs()
  }

  /**
   * The names of fibers and tasks woken from outside the simulation, by a real timer or real I/O (SIM2).
   */
  get externalWakeups(): ReadonlyArray<string> {
    return [...this.externalWakeupNames]
  }

  get isOutOfRealTime(): boolean {
    return this.options.realNowMs() - this.realStartMs > this.options.budget.realMs
  }

  /** Runs `body` as part of the simulation. `externalWakeups` reports any fiber that runs outside it. */
  enter<A>(body: () => A): A {
    const wasInside = this.isInsideSimulation
    this.isInsideSimulation = true
    try {
      return body()
    } finally {
      this.isInsideSimulation = wasInside
    }
  }

  /** Effect calls this before every operation of every fiber, so it also detects external wakeups. */
  shouldYield(fiber: Fiber.Fiber<unknown, unknown>, process: SimProcess): boolean {
    if (!this.isInsideSimulation) {
      if (!this.isInTurn && fiber.getRef(InProcessThread) === undefined) {
        this.recordExternalWakeup(`${fiberName(fiber)} of ${process.name}`)
        const service = serviceIn(fiber.context)
        if (service !== undefined) this.strayServices.add(service)
      }
      // A promise has resumed the fiber. It goes on as a task, which a paused or ended process does not run.
      return true
    }
    this.currentProcess = process
    this.lastFiber = fiber
    return fiber.currentOpCount >= fiber.cache.maxOpsBeforeYield
  }

  schedule(owner: SimProcess, run: () => void): void {
    if (this.isInsideSimulation || this.isInTurn) this.readyQueue.push({ owner, run })
    else this.scheduleFromOutside({ owner, run })
  }

  /** Counts a microtask. Returns false, and stops the run, if the current task has caused too many. */
  admitMicrotask(): boolean {
    const { instantMax } = this.options.budget
    if (++this.microtaskCount <= instantMax) return true
    this.stop(
      "Livelock",
      `${instantMax} microtasks in a row at ${this.nowMs} ms, in ${this.currentProcess?.name}`
    )
    return false
  }

  /** Calls `callback` once the current task is complete, with all its microtasks. */
  afterMicrotasks(callback: () => void): void {
    if (this.hasMicrotasks || !this.seesPromises) this.afterTurn.push(callback)
    else callback()
  }

  setTimer(owner: SimProcess, delayMs: number, fire: () => void): Timer {
    // Round to microseconds, so that floating-point error does not separate equal times.
    const atMs = Math.round((this.nowMs + delayMs) * 1_000) / 1_000
    return this.timers.add(Math.max(this.nowMs, atMs), owner, fire)
  }

  cancel(timer: Timer): void {
    timer.isCancelled = true
    this.timers.remove(timer)
  }

  hasTimer(process: SimProcess): boolean {
    return this.timers.has(process)
  }

  /** Runs tasks until none is ready or the run is stopped. */
  drain(): void {
    this.enter(() => {
      while (this.head < this.readyQueue.length && this.stopReason === undefined) this.runNext()
      if (this.head < this.readyQueue.length) return
      this.readyQueue.length = 0
      this.head = 0
    })
  }

  /** Advances to `timeMs`. Returns early if the run is stopped or `isDone` returns true. */
  *stepsUntil(timeMs: number, isDone: () => boolean): Steps {
    while (true) {
      while (this.drainUntilTurn()) {
        yield
        this.hasMicrotasks = false
        this.microtaskCount = 0
        this.eventCountAtLastTurn = this.eventCount
        for (const callback of this.afterTurn.splice(0)) this.enter(callback)
      }
      if (this.stopReason !== undefined || isDone()) return
      if (this.timers.nextMs > timeMs) break
      if (this.timers.nextMs > this.nowMs) {
        this.nowMs = this.timers.nextMs
        this.eventCountAtLastAdvance = this.eventCount
        this.onAdvance?.(this.nowMs, this.eventCount)
      }
      this.hash.mix(Math.round(this.nowMs * 1_000))
      this.queueDueTimers()
    }
    this.nowMs = Math.max(this.nowMs, timeMs)
  }

  /** Like `stepsUntil`, for programs without promises. */
  runUntil(timeMs: number, isDone: () => boolean = () => false): void {
    runWithoutTurns(this.stepsUntil(timeMs, isDone))
  }

  /** Stops the run. Only the first reason is kept. */
  stop(rule: StopReason["rule"], detail: string): void {
    this.stopReason ??= { rule, detail }
  }

  stopThrown(what: string, cause: unknown): void {
    this.stop("Thrown", `${what}: ${cause instanceof Error ? cause.stack : String(cause)}`)
  }

  /** Runs the ready tasks. Returns true if it stopped because the real event loop must turn. */
  private drainUntilTurn(): boolean {
    return this.enter(() => {
      while (this.stopReason === undefined) {
        if (this.hasMicrotasks || this.eventCount - this.eventCountAtLastTurn >= turnEventsMax)
          return true
        if (this.head === this.readyQueue.length) break
        this.runNext()
        if (!this.seesPromises) return true
      }
      return false
    })
  }

  /** Queues all due timers together, so that their order is randomized too. */
  private queueDueTimers(): void {
    while (this.timers.nextMs <= this.nowMs) {
      const timer = this.timers.pop()
      this.readyQueue.push({ owner: timer.owner, run: timer.fire, timer })
    }
  }

  private runNext(): void {
    const { interleaving } = this.options
    const readyCount = this.readyQueue.length - this.head
    if (interleaving !== undefined && readyCount > 1) {
      const chosenIndex = this.head + interleaving.below(readyCount)
      const headTask = this.readyQueue[this.head]!
      this.readyQueue[this.head] = this.readyQueue[chosenIndex]!
      this.readyQueue[chosenIndex] = headTask
    }
    const { owner, run, timer } = this.readyQueue[this.head++]!
    if (this.head >= compactionThreshold) {
      this.readyQueue = this.readyQueue.slice(this.head)
      this.head = 0
    }
    if (timer?.isCancelled === true) return
    this.eventCount++
    this.hash.mix(owner.id)
    this.checkBudget(owner)
    this.dispatch(owner, run)
  }

  /**
   * The owner runs the task, buffers it if paused, or drops it if ended. Fibers catch their program's
   * exceptions, so an exception here is a bug in a plain callback.
   */
  private dispatch(owner: SimProcess, run: () => void): void {
    try {
      owner.deliver(run)
    } catch (cause) {
      this.stopThrown(`a task of ${owner.name} threw`, cause)
    }
  }

  /** `owner` is the process of the event that has just been counted. */
  private checkBudget(owner: SimProcess): void {
    const { budget } = this.options
    if (this.eventCount - this.eventCountAtLastAdvance > budget.instantMax) {
      const name = this.lastFiber === undefined ? "an unknown fiber" : fiberName(this.lastFiber)
      this.stop(
        "Livelock",
        `${budget.instantMax} tasks at ${this.nowMs} ms; the last task ran ${name} of ${owner.name}`
      )
    }
    if (this.eventCount > budget.eventsMax) this.stopOverBudget(`${budget.eventsMax} events`)
    const isCheckDue = this.eventCount % realTimeCheckInterval === 0
    if (isCheckDue && this.isOutOfRealTime) this.stopOverBudget(`${budget.realMs} ms of real time`)
  }

  private stopOverBudget(limit: string): void {
    this.stop(
      "BudgetExceeded",
      `the run takes more than ${limit}; it reached ${Math.round(this.nowMs)} simulated ms in ${this.eventCount} events`
    )
  }

  private scheduleFromOutside(task: Task): void {
    if (this.holdThreadTask?.(() => this.readyQueue.push(task))) return
    // The task is dropped, because the time of its arrival does not depend on the seed.
    this.recordExternalWakeup(`a task of ${task.owner.name}`)
  }

  private recordExternalWakeup(name: string): void {
    if (this.externalWakeupNames.size < externalWakeupNamesMax) this.externalWakeupNames.add(name)
  }
}
