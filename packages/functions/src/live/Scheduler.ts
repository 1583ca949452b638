/**
 * Decides whose turn it is, and who pays: all thread time of live queries is budgeted here (FN14).
 *
 * | work                         | payer                            | limit                          |
 * | ---------------------------- | -------------------------------- | ------------------------------ |
 * | `repeat`: all refreshing     |                                  | half of the time               |
 * | `search`: testing a filter   | a subscriber of the result (FA4) | 5 ms for each payer and search |
 * | `startRuns`: running a query | the first waiter in turn (FA3)   | 5 ms for each refresh          |
 *
 * A payer is a party of `timeshare.ts`: a user, an address or a key.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { State } from "@distri/store/state/State"
import * as Work from "@distri/store/Work"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { TimeQueue } from "@distri/rpc/admission/pure/TimeQueue"
import { background, isVisitor, Task } from "@distri/rpc/admission/task"
import { bulkMsAfter, restMs } from "@distri/rpc/admission/timeshare"
import type { Tester } from "../queries/readSet.ts"
import type { Invalidator } from "./pure/Invalidator.ts"
import { addCount, type Run, type SharedResult } from "./pure/Subscriptions.ts"
import { type EndedRun, type Fork, startRun } from "./run.ts"

/** The loop rests once it has worked this much more than it has rested. Waits are no work. */
const burstMs = 20
const testsMaxMs = 5
const sliceMs = 5
/** The least time charged for a run, so that a slice also ends under a frozen clock. */
const runMinMs = 0.02
/** In the queues of so many payers a run may stand. They are hardly all heavy. */
const payersMax = 4
/** The paused runs of one query: those of a payer, and of all. Runs that wait for an engine share its round trips. */
const pausedMax = { ofPayer: 4, ofPayerExternal: 32, ofAll: 64 }

interface OpenRun {
  readonly run: Run
  readonly state: State
  /** Those in whose queue it stands. Undefined once it has started. */
  payers: Array<string> | undefined
}

export class Scheduler {
  readonly #host: FunctionHost
  readonly #fork: Fork
  readonly #onEnded: (ended: EndedRun) => void
  readonly #hasWork = Latch.makeUnsafe(false)
  readonly #queue = new TimeQueue<{ readonly open: OpenRun; readonly task: Task }>()
  /** Queued, running or in `#ended`; the oldest first. */
  readonly #open = new Map<Run, OpenRun>()
  readonly #ended: Array<EndedRun> = []
  /** The number of paused runs, by query and by `keyOf`. */
  readonly #pausedOfAll = new Map<string, number>()
  readonly #pausedOfPayer = new Map<string, number>()
  #hasTimer = false
  /** When the current refresh began, moved forward by the time for which its search has waited. */
  #startMs = 0
  #searchMs = 0
  #searchedAtMs = 0
  /** When the last slice ended, if it ran out of time. */
  #cutAtMs = Infinity

  /** `onEnded` is called only by `startRuns` and `collectEndedRuns`, so never during a search. */
  constructor(host: FunctionHost, fork: Fork, onEnded: (ended: EndedRun) => void) {
    this.#host = host
    this.#fork = fork
    this.#onEnded = onEnded
  }

  /** Whether `startRuns` or `collectEndedRuns` has something to do. */
  get isDue(): boolean {
    return this.#ended.length > 0 || this.#queue.has(this.#mayStart)
  }

  wake(): void {
    this.#hasWork.openUnsafe()
  }

  /** Runs `refresh` after each `wake`, and rests for as long as it has worked. */
  repeat(refresh: () => Effect.Effect<void>): Effect.Effect<never> {
    const { nowMs } = this.#host.timeshare
    /** When the rests that are owed would be over. */
    let restedAtMs = 0
    const work = Effect.suspend(() => {
      this.#startMs = nowMs()
      this.#hasWork.closeUnsafe()
      return refresh()
    })
    const rest = () => {
      const now = nowMs()
      // A longer refresh was held up, by the system or by one handler. All others would pay for that twice.
      const busyMs = Math.min(now - this.#startMs, 2 * burstMs)
      restedAtMs = Math.max(restedAtMs, now - busyMs) + 2 * busyMs
      const owedMs = restedAtMs - now - burstMs
      return owedMs > 0 ? Effect.sleep(Math.ceil(owedMs)) : Effect.void
    }
    // The replica calls `wake` while it applies entries. The yield lets it answer their writers first.
    const woken = Effect.andThen(this.#hasWork.await, Effect.yieldNow)
    return Effect.forever(Effect.flatMap(Effect.andThen(woken, work), rest), { disableYield: true })
  }

  /**
   * Runs the search for stale results, for which all subscribers wait. One user can have thousands of filters to test.
   * Beyond `testsMaxMs`, if the node `hasSeveralPayers`, that user's results count as stale, and rerun in their time.
   */
  search(invalidator: Invalidator<SharedResult>, state: State, hasSeveralPayers: () => boolean) {
    const { pace, timeshare } = this.#host
    const earlierMs = timeshare.nowMs() - this.#startMs
    const msByPayer = new Map<string, number>()
    let testsMs = 0
    const tester: Tester<SharedResult> = (shared, test) => {
      const payer = payerOf(shared)
      if (!isVisitor(payer)) return test()
      const usedMs = msByPayer.get(payer) ?? 0
      if (usedMs >= testsMaxMs && hasSeveralPayers()) return true
      const task = new Task(payer, shared.spec.service._tag)
      const isTouched = timeshare.run(task, test)
      msByPayer.set(payer, usedMs + task.ms)
      testsMs += task.ms
      return isTouched
    }
    // A run that has waited for long is tested against all changes since, which is then most of the search.
    const late = invalidator.farBehind()
    const task = new Task(
      late ? payerOf(late) : background,
      late?.spec.service._tag ?? "live queries"
    )
    task.mayRest = false
    const oldestRun = this.#open.keys().next().value?.version ?? Infinity
    const findStale = Work.fn(() => invalidator.findStale(state, oldestRun, tester))
    return Effect.map(pace(findStale, task), (stale) => {
      this.#searchMs = task.ms + testsMs
      this.#searchedAtMs = timeshare.nowMs()
      this.#startMs = this.#searchedAtMs - this.#searchMs - earlierMs
      return stale
    })
  }

  /** A run stands in the queue of each payer that waits for it, so nobody waits behind a heavy user (FA3). */
  enqueue(run: Run, state: State, payer: string): void {
    this.#host.timeshare.ask(payer, this.#searchedAtMs)
    let open = this.#open.get(run)
    if (open === undefined) this.#open.set(run, (open = { run, state, payers: [] }))
    const { payers } = open
    if (payers === undefined || payers.length >= payersMax || payers.includes(payer)) return
    payers.push(payer)
    const task = new Task(payer, run.shared.spec.service._tag)
    this.#queue.push(payer, task.service, { open, task })
  }

  /** Starts runs for one slice. It is at least as long as the search, because searches grow while runs are queued. */
  startRuns(): void {
    const { timeshare } = this.#host
    const bulkMaxMs = Math.max(bulkMsAfter(timeshare.nowMs() - this.#cutAtMs), this.#searchMs)
    const maxMs = Math.max(sliceMs, bulkMaxMs)
    this.#cutAtMs = Infinity
    for (let usedMs = 0, bulkUsedMs = 0; usedMs < maxMs && bulkUsedMs < bulkMaxMs;) {
      const next = this.#queue.take(this.#mayStart)
      if (next === undefined) return
      const { open, task } = next
      if (open.payers === undefined) continue
      open.payers = undefined
      const ended = startRun(this.#host, open, task, this.#fork, this.#onPausedRunEnded)
      if (ended === undefined) this.#countPaused(task, 1)
      else this.#close(ended)
      const ms = Math.max(task.ms, runMinMs)
      this.#queue.charge(ms)
      usedMs += ms
      if (timeshare.isBulk(task)) bulkUsedMs += ms
    }
    this.#cutAtMs = timeshare.nowMs()
  }

  /** Closes the runs that had paused, and have ended since the last call. */
  collectEndedRuns(): void {
    for (const ended of this.#ended.splice(0)) {
      this.#countPaused(ended.task, -1)
      this.#close(ended)
    }
  }

  readonly #mayStart = ({ open, task }: { open: OpenRun; task: Task }): boolean => {
    if (open.payers === undefined) return true
    if (!this.#mayPause(task)) return false
    if (!this.#host.timeshare.mustRest(task)) return true
    if (!this.#hasTimer)
      this.#fork(Effect.map(Effect.sleep(restMs), () => ((this.#hasTimer = false), this.wake())))
    this.#hasTimer = true
    return false
  }

  #mayPause(task: Task): boolean {
    const ofPayerMax = this.#host.isExternal ? pausedMax.ofPayerExternal : pausedMax.ofPayer
    const ofAll = this.#pausedOfAll.get(task.service) ?? 0
    if (ofAll < ofPayerMax) return true
    return ofAll < pausedMax.ofAll && (this.#pausedOfPayer.get(keyOf(task)) ?? 0) < ofPayerMax
  }

  #countPaused(task: Task, amount: number): void {
    addCount(this.#pausedOfAll, task.service, amount)
    addCount(this.#pausedOfPayer, keyOf(task), amount)
  }

  readonly #onPausedRunEnded = (ended: EndedRun): void => {
    this.#ended.push(ended)
    this.wake()
  }

  #close(ended: EndedRun): void {
    this.#open.delete(ended.run)
    this.#host.timeshare.run(ended.task, () => this.#onEnded(ended))
  }
}

const payerOf = ({ subscriptions }: SharedResult) =>
  subscriptions.values().next().value?.payer ?? background

const keyOf = ({ party, service }: Task) => `${service}\n${party}`
