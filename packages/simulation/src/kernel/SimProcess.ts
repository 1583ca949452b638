/**
 * A simulated process, from its start to its exit or crash. It has its own Scheduler and Clock, so that it
 * can be stopped independently. Processes share only the simulated network and disks.
 *
 * ```
 *   running <--> paused
 *      |            |
 *      +-- ended <--+      crash, or exit
 * ```
 *
 * **Gotchas**
 *
 * A crash is not an interrupt: no finalizer runs, and nothing is flushed or sent (SIM3). The running fiber
 * continues until it suspends, so simulated I/O must check `isAlive`.
 */
import { CurrentDenyList, DenyList } from "@distri/rpc/request/DenyList"
import { Removals } from "@distri/rpc/wire/Instruments"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import * as Scheduler from "effect/Scheduler"
import { Random } from "../random/Random.ts"
import { simClock } from "./simClock.ts"
import type { SimKernel } from "./SimKernel.ts"

export class SimProcess {
  readonly kernel: SimKernel
  readonly name: string
  /** Identifies the process in the hash of a run. */
  readonly id: number
  /** How far the wall clock of the machine is ahead of the simulation's time. */
  wallOffsetMs = 0
  readonly clock: Clock.Clock
  /** The stream of `Math.random` and the platform's other random numbers. */
  readonly random: Random
  private readonly scheduler: Scheduler.Scheduler
  /** The default list outlives a run, and would keep the connections that were open at its end. */
  private readonly denyList = new DenyList()
  private state: "running" | "paused" | "ended" = "running"
  private bufferedTasks: Array<() => void> = []
  /** The countdown of `afterTasks`, or `Infinity` if none is set. */
  private taskCountdown = Infinity
  private onCountdownEnd: () => void = () => {}

  constructor(kernel: SimKernel, name: string, id: number) {
    this.kernel = kernel
    this.name = name
    this.id = id
    this.clock = simClock(this)
    this.random = new Random(kernel.seed, `${name}#${id}/platform`)
    const dispatcher: Scheduler.SchedulerDispatcher = {
      // The priority is ignored, because programs must not rely on task order.
      scheduleTask: (task) => kernel.schedule(this, task),
      flush: () => kernel.drain()
    }
    this.scheduler = {
      executionMode: "sync",
      shouldYield: (fiber) => kernel.shouldYield(fiber, this),
      makeDispatcher: () => dispatcher
    }
  }

  get isAlive(): boolean {
    return this.state !== "ended"
  }

  /** Adds what makes a fiber run in this process. */
  contextWith<R>(services: Context.Context<R>): Context.Context<R> {
    return services.pipe(
      Context.add(Clock.Clock, this.clock),
      Context.add(CurrentDenyList, this.denyList),
      Context.add(Removals, this.kernel.removals),
      Context.add(Scheduler.Scheduler, this.scheduler)
    )
  }

  /** Runs a program in this process. */
  start<A, E, R>(program: Effect.Effect<A, E, R>, services: Context.Context<R>): Fiber.Fiber<A, E> {
    return this.kernel.enter(() => Effect.runForkWith(this.contextWith(services))(program))
  }

  /**
   * Runs a task (a scheduler, timer or network callback) of this process. Buffers the task if the process is
   * paused, and drops it if it has ended.
   */
  deliver(task: () => void): void {
    if (this.state === "running") {
      this.kernel.currentProcess = this
      task()
      if (--this.taskCountdown <= 0) this.endCountdown()
    } else if (this.state === "paused") this.bufferedTasks.push(task)
  }

  /** Ends the process without running any further task or finalizer. */
  end(): void {
    if (this.state === "ended") return
    this.state = "ended"
    this.bufferedTasks = []
    this.taskCountdown = Infinity
  }

  /** Calls `callback` after `count` more tasks, for a crash in mid-operation. Replaces any countdown. */
  afterTasks(count: number, callback: () => void): void {
    this.taskCountdown = count
    this.onCountdownEnd = callback
  }

  /** Suspends this process while simulated time continues. */
  pause(): void {
    if (this.state === "running") this.state = "paused"
  }

  resume(): void {
    if (this.state !== "paused") return
    this.state = "running"
    const tasks = this.bufferedTasks
    this.bufferedTasks = []
    this.kernel.enter(() => {
      for (const task of tasks) this.kernel.schedule(this, task)
    })
  }

  private endCountdown(): void {
    this.taskCountdown = Infinity
    this.kernel.afterMicrotasks(this.onCountdownEnd)
  }
}
