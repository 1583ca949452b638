/**
 * The native work that the threaded handlers of one run have started (SIM73).
 *
 * ```
 *   turn: starts work | the run stands still until all work has ended | one turn for each result
 * ```
 *
 * Results arrive in an order that the seed does not determine. So whatever they wake is held, and then released in
 * the order in which it began to wait (SIM74). `threadCode.ts` finds the work and the wakeups.
 */
import type { InProcessThread } from "@distri/rpc/threads/InProcessThread"
import timers from "node:timers"
import type { SimKernel } from "./SimKernel.ts"
import { mockAdvice } from "./advice.ts"

const { clearTimeout, setImmediate, setTimeout } = timers

interface Work {
  readonly thread: InProcessThread
  readonly type: string
  readonly isAsync: () => boolean
}

const intervalMs = 500
/** A process that uses less CPU time than this in an interval is idle. */
const runningMinMs = 5
/** Only idle time counts, so that a busy machine does not fail a run. */
const idleMaxMs = 30_000

export class NativeWork {
  /** The threads that have started work since the run last waited. */
  readonly busyThreads = new Set<InProcessThread>()
  isClosed = false
  private readonly kernel: SimKernel
  private readonly pending = new Map<object, Work>()
  private readonly held: Array<{ readonly order: number; readonly release: () => void }> = []
  private onAllEnded: (() => void) | undefined

  constructor(kernel: SimKernel) {
    this.kernel = kernel
  }

  get isBusy(): boolean {
    return this.busyThreads.size > 0
  }

  /** Makes the run wait before its next task. */
  markBusy(thread: InProcessThread): void {
    this.checkWakeup(thread)
    this.busyThreads.add(thread)
    this.kernel.hasMicrotasks = true
  }

  start(key: object, work: Work): void {
    this.pending.set(key, work)
    this.markBusy(work.thread)
  }

  end(key: object): void {
    if (this.pending.delete(key) && this.pending.size === 0) this.onAllEnded?.()
  }

  /** Calls `release` in a later turn. */
  hold(thread: InProcessThread, order: number, release: () => void): void {
    if (this.isClosed) return release()
    this.held.push({ order, release })
    this.checkWakeup(thread)
  }

  /** Stops the run if code of `thread` is running at a moment that the seed does not determine. */
  checkWakeup(thread: InProcessThread): void {
    if (this.kernel.isInTurn || this.busyThreads.has(thread)) return
    this.kernel.stop(
      "Stray",
      `the threaded handler of ${thread.names} awaits work that the simulator cannot track, such as a worker thread, a real timer, or work that began before the run. Start native work in the handler or its layer. ${mockAdvice(thread.names, "Otherwise, test")}`
    )
  }

  /** Waits until no work is left, and then passes the held wakeups to the kernel. */
  async awaitAll(signal: AbortSignal): Promise<void> {
    const { kernel, pending } = this
    kernel.onNativeWait?.(Array.from(this.busyThreads, ({ names }) => names).join(", "))
    let idleMs = 0
    while (!signal.aborted) {
      // The microtasks of the last callback may start further work.
      await new Promise((resolve) => setImmediate(resolve))
      for (const [key, { isAsync }] of pending) if (!isAsync()) pending.delete(key)
      const [work] = pending.values()
      if (work === undefined || this.stopIfOverdue(work, idleMs)) break
      idleMs = (await this.isIdleForInterval()) ? idleMs + intervalMs : 0
    }
    kernel.onNativeWait?.("")
    this.busyThreads.clear()
    for (const { release } of this.held.splice(0).toSorted((a, b) => a.order - b.order))
      kernel.computations.push(Promise.resolve(release))
  }

  /** Holds nothing back from now on, because a module may keep a promise for the next run. */
  close(): void {
    this.isClosed = true
    for (const { release } of this.held.splice(0)) release()
    for (const result of this.kernel.computations.splice(0))
      void result.then((release) => release())
  }

  private stopIfOverdue({ thread: { names }, type }: Work, idleMs: number): boolean {
    const { isOutOfRealTime } = this.kernel
    if (idleMs < idleMaxMs && !isOutOfRealTime) return false
    const problem = `the threaded handler of ${names} started native work (${type}) that`
    if (isOutOfRealTime)
      this.kernel.stop("BudgetExceeded", `${problem} did not end within budget.realMs`)
    else this.kernel.stop("Stray", `${problem} neither ends nor computes. ${mockAdvice(names)}`)
    this.pending.clear()
    return true
  }

  /** Returns false as soon as all work has ended. */
  private isIdleForInterval(): Promise<boolean> {
    const before = process.cpuUsage()
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        const { system, user } = process.cpuUsage(before)
        resolve((system + user) / 1_000 < runningMinMs)
      }, intervalMs)
      this.onAllEnded = () => {
        clearTimeout(timer)
        resolve(false)
      }
    })
  }
}
