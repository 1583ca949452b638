/**
 * Shares the thread of a node among parties, and keeps the account of who takes its time (FA1 to FA9).
 *
 * A *stretch* is a time for which one task has the thread without a pause. Each is charged to the task's party and
 * service. A task can be made to wait only before its handler starts and at its reads, where it may pause anyway. Most
 * never do. One waits in the queue if its stretch has grown long, if its party is heavy (`pure/TimeCredits.ts`), or if
 * the reads of this turn of the event loop have used up their slice.
 *
 * A write passes many turns of the event loop, so their length counts as much as the order of the queue. Long tasks and
 * heavy parties together get `bulkMs` of a turn.
 *
 * **Gotcha**: Effect has no hook for all the moments at which a fiber goes on and stops. `follow` wraps a method that
 * `Fiber` does not declare. Should Effect drop it, a handler's time after a wait is counted only from its next read on.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Scheduler from "effect/Scheduler"
import { monotonicMsOf } from "../base/monotonicMs.ts"
import { OnActAs } from "../request/Actor.ts"
import { Load } from "../base/Load.ts"
import { Scarcity } from "./pure/Scarcity.ts"
import { type Stretch, TimeAccount, type Usage } from "./pure/TimeAccount.ts"
import { share, TimeCredits } from "./pure/TimeCredits.ts"
import { TimeQueue } from "./pure/TimeQueue.ts"
import { background, CurrentTask, CurrentTimeshare, isUser, type Task } from "./task.ts"
import { wrapResumptions } from "../base/effectInternals.ts"

/** What the reads and the longer stretches of all tasks may take of one turn of the event loop. */
const sliceMs = 20
/** The runs in slots of one turn share a log entry. On a slow CPU they get longer turns, so that they still do. */
const [slotsMin, slotsMaxMs] = [12, 60]
/** A task that has taken this much is long. */
const longMs = 10
export const bulkMs = 2
/** A run in a slot is judged by its work, as long as the clock shows at most so many times as much. */
const slownessMax = 20
/**
 * The time for long work in this turn, after the rest of the turn has taken `otherMs`. If turns are long anyway, a
 * fixed time would starve it.
 */
export const bulkMsAfter = (otherMs: number): number =>
  Math.min(Math.max(bulkMs, otherMs / 2), sliceMs)
/** How often a user that rests is looked at again. */
export const restMs = 5
/** The least time charged to the slice for an item of the queue, so that it also ends under a frozen clock. */
const itemMinMs = 0.05
const longStretchMs = 100
/** Shorter stretches are added up, and charged to the one that completes this time. On average that is exact. */
const sampleMs = 0.5

interface Frame {
  readonly task: Task
  readonly startMs: number
  /** Whether a queue has chosen it. */
  readonly isChosen: boolean
  /** The time of other tasks that it has woken. */
  innerMs: number
}

interface Waiter {
  readonly task: Task
  /** Undefined once it has left. */
  go: (() => void) | undefined
}

export class Timeshare {
  readonly nowMs: () => number

  readonly #context: Context.Context<never>
  readonly #dispatcher: Scheduler.SchedulerDispatcher
  readonly #account: TimeAccount
  readonly #credits = new TimeCredits()
  readonly #queue = new TimeQueue<Waiter>()
  readonly #onRest: (party: string, nowMs: number) => void
  readonly #scarcity: Scarcity
  readonly #listeners: Array<(stretch: Stretch) => void> = []
  #frame: Frame | undefined
  #unchargedMs = 0
  #waiters = 0
  /** Of the current slice. It is reset only once it is used up, so a quiet node needs no task for that. */
  #usedMs = 0
  #isScheduled = false
  #scheduledAtMs = 0
  #hasTimer = false

  constructor(context: Context.Context<never>) {
    const clock = Context.get(context, Clock.Clock)
    this.nowMs = () => monotonicMsOf(clock)
    this.#context = context
    this.#dispatcher = Context.get(context, Scheduler.Scheduler).makeDispatcher()
    this.#account = new TimeAccount(this.nowMs())
    this.#scarcity = new Scarcity(Context.getOrUndefined(context, Load)?.thread, this.nowMs())
    this.#onRest = makeRestLog(context, () => this.usage())
  }

  usage(): Usage {
    return this.#account.usage(this.nowMs())
  }

  /** Takes a stretch out of the account, because the process was paused in it (OB16). */
  cancel(stretch: Stretch): void {
    this.#account.cancel(stretch)
  }

  /** Calls `listener` right after each stretch of 100 ms or more. */
  onLongStretch(listener: (stretch: Stretch) => void): void {
    this.#listeners.push(listener)
  }

  /**
   * Runs `body` as a stretch of `task`. With `isChosen`, it has its turn, also if its party is heavy.
   * `nowMs` spares a reading of the clock.
   */
  run<A>(task: Task, body: () => A, isChosen = false, nowMs?: number): A {
    const outer = this.#frame
    if (outer?.task === task && !isChosen) return body()
    const frame = { task, startMs: nowMs ?? this.nowMs(), isChosen, innerMs: 0 }
    this.#frame = frame
    try {
      return body()
    } finally {
      const endMs = this.nowMs()
      this.#frame = outer
      if (outer !== undefined) outer.innerMs += endMs - frame.startMs
      this.#charge(task, endMs - frame.startMs - frame.innerMs, endMs)
    }
  }

  /** Charges all further stretches of `fiber` to `task`. */
  follow(fiber: Fiber.Fiber<unknown, unknown>, task: Task): void {
    if (fiber.pollUnsafe() === undefined) wrapResumptions(fiber, (resume) => this.run(task, resume))
  }

  /** Charges `effect` to `task`, in a fiber that works for others too. */
  within<A, E>(task: Task, effect: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.withFiber(({ context }) => {
      const fork = Effect.runForkWith(Context.add(context, CurrentTask, task))
      const fiber = this.run(task, () => fork(effect))
      this.follow(fiber, task)
      return (
        fiber.pollUnsafe() ?? Effect.onInterrupt(Fiber.join(fiber), () => Fiber.interrupt(fiber))
      )
    })
  }

  /** The task that has the thread acts as `user` from now on. */
  actAs(user: unknown): void {
    this.#frame?.task.actAs(user)
  }

  /** Records that a call or a live run of `party` is due. */
  ask(party: string, nowMs = this.nowMs()): void {
    if (party !== background) this.#credits.ask(party, nowMs)
  }

  /** Whether `task` is long, or its party is heavy. */
  isBulk(task: Task, nowMs = this.nowMs()): boolean {
    return task.ms > longMs || this.#credits.isHeavy(task.party, nowMs)
  }

  /** Whether a mutation of `task` would rest, had it not begun. */
  isOfHeavyUser({ party }: Task): boolean {
    return isUser(party) && this.#credits.isHeavy(party, this.nowMs())
  }

  mustRest({ mayRest, party }: Task, nowMs = this.nowMs()): boolean {
    if (!mayRest || !this.#credits.isHeavy(party, nowMs)) return false
    this.#onRest(party, nowMs)
    return true
  }

  /** Whether `task` may go on with a read. If not, it has to `wait`. */
  mayRead(task: Task, nowMs = this.nowMs()): boolean {
    if (this.#usedMs >= sliceMs) return false
    const frame = this.#frame?.task === task ? this.#frame : undefined
    const stretchMs = frame === undefined ? 0 : nowMs - frame.startMs - frame.innerMs
    if (frame?.isChosen !== true && this.mustRest(task, nowMs)) return false
    if (stretchMs < bulkMs) return true
    return task.ms + stretchMs <= longMs && this.#credits.isLight(task.party, nowMs)
  }

  /** A run of `task` begins in a slot of the serial order. */
  beginSlot(task: Task): void {
    task.slotSinceMs = this.nowMs()
    task.slotWorkMs = 0
  }

  /**
   * Like `mayRead`, for a run in a slot (FN68). A pause would cost it the slot, and on a busy document further runs.
   * So its limits count work: by the clock, a slow CPU would make every mutation long, and spend its time on reruns.
   * The clock still decides for a user beyond a fair share, who pays for the reruns.
   */
  mayKeepSlot(task: Task, nowMs = this.nowMs()): boolean {
    const { party, slotSinceMs } = task
    const clockMs = nowMs - slotSinceMs
    if (clockMs < bulkMs) return true
    const isUnfair = isUser(party) && this.#credits.isHeavy(party, nowMs, clockMs)
    const ms = isUnfair ? clockMs : workMsOf(task, clockMs)
    return ms < bulkMs || (ms <= longMs && !this.#credits.isHeavy(party, nowMs))
  }

  /** Undefined if the handler of `task` may start now. Otherwise waits until it may. */
  turnOf(task: Task, nowMs = this.nowMs()): Effect.Effect<void> | undefined {
    const isChosen = this.#frame?.task === task && this.#frame.isChosen
    if (isChosen || !this.#credits.isHeavy(task.party, nowMs)) return undefined
    return Effect.callback((resume) => Effect.sync(this.wait(task, () => resume(Effect.void))))
  }

  /** Waits for the turn of `task`, even if the thread is free. With `mayRest`, a heavy user waits for longer. */
  enqueue(task: Task, mayRest: boolean): Effect.Effect<void> {
    return Effect.callback((resume) => {
      task.mayRest = mayRest && isUser(task.party)
      const go = () => {
        task.mayRest = false
        resume(Effect.void)
      }
      return Effect.sync(this.wait(task, go))
    })
  }

  /** Calls `go` as a stretch of `task`, in its turn. Returns a function that withdraws it. */
  wait(task: Task, go: () => void): () => void {
    const waiter: Waiter = { task, go }
    // A mutation that has begun must not stand behind one that rests.
    this.#queue.push(task.party, task.mayRest ? task.service : `${task.service} `, waiter)
    task.waiting += 1
    this.#waiters += 1
    this.#schedule()
    return () => void leave(waiter)
  }

  /** Charges a read that has not waited to the slice. */
  spend(ms: number): void {
    this.#usedMs += ms
    if (this.#usedMs >= sliceMs) this.#schedule()
  }

  /** Counts towards the share of its party a time for which `task` has made the writes of others wait. */
  chargeHold(task: Task, ms: number): void {
    this.#credits.charge(task.party, ms, this.nowMs())
  }

  #charge(task: Task, ms: number, nowMs: number): void {
    const { account, party, service } = task
    task.ms += ms
    // Or each of many calls that begin together would have a long first stretch, all in one turn.
    if (ms >= bulkMs) this.spend(ms)
    if (ms < sampleMs) {
      if ((this.#unchargedMs += ms) < sampleMs) return
      this.#unchargedMs -= sampleMs
    }
    // What the thread has lately waited for a processor is no user's fault.
    const ownMs =
      ms > longMs ? Math.max(ms - this.#scarcity.read(nowMs), bulkMs) : Math.max(ms, sampleMs)
    if (ownMs < ms) task.ms -= ms - ownMs
    this.#account.add(account, service, ownMs, nowMs)
    this.#credits.charge(party, ownMs, nowMs, this.#scarcity.price(nowMs))
    if (ms >= longStretchMs)
      for (const listener of this.#listeners) listener({ party: account, service, ms })
  }

  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#scheduledAtMs = this.nowMs()
    this.#dispatcher.scheduleTask(() => this.#serve(), 0)
  }

  /** Serves the queue for one slice. */
  #serve(): void {
    let nowMs = this.nowMs()
    const mayGo = ({ go, task }: Waiter) => go === undefined || !this.mustRest(task, nowMs)
    this.#usedMs = 0
    const bulkMaxMs = bulkMsAfter(nowMs - this.#scheduledAtMs)
    let [maxMs, slots] = [sliceMs, 0]
    for (let bulkUsedMs = 0; this.#usedMs < maxMs && bulkUsedMs < bulkMaxMs;) {
      const waiter = this.#queue.take(mayGo)
      if (waiter === undefined) break
      this.#waiters -= 1
      const go = leave(waiter)
      if (go === undefined) continue
      const [startMs, usedMs] = [nowMs, this.#usedMs]
      this.run(waiter.task, go, /* isChosen */ true)
      nowMs = this.nowMs()
      const ms = Math.max(nowMs - startMs, this.#usedMs - usedMs, itemMinMs)
      this.#queue.charge(ms)
      this.#usedMs = usedMs + ms
      const hadSlot = waiter.task.slotSinceMs >= startMs
      maxMs = hadSlot && ++slots < slotsMin ? slotsMaxMs : sliceMs
      if (this.#wasBulk(waiter.task, hadSlot, ms, nowMs)) bulkUsedMs += ms
    }
    // So that a small read need not wait behind the large ones that have used up this slice.
    this.#usedMs = 0
    this.#isScheduled = false
    if (this.#queue.has(mayGo)) this.#schedule()
    else if (this.#waiters > 0) this.#scheduleAfterRest()
  }

  /** A run in a slot counts by its work, or on a slow CPU each one would end the turn. */
  #wasBulk(task: Task, hadSlot: boolean, ms: number, nowMs: number): boolean {
    if (!hadSlot) return ms >= bulkMs || this.isBulk(task, nowMs)
    return workMsOf(task, ms) >= bulkMs || this.#credits.isHeavy(task.party, nowMs)
  }

  #scheduleAfterRest(): void {
    if (this.#hasTimer) return
    this.#hasTimer = true
    Effect.runForkWith(this.#context)(Effect.sleep(restMs)).addObserver(() => {
      this.#hasTimer = false
      this.#schedule()
    })
  }
}

/** What counts of the `clockMs` for which `task` has run in its slot. Only the clock shows a handler's own computing. */
const workMsOf = ({ slotWorkMs }: Task, clockMs: number) =>
  Math.min(clockMs, Math.max(slotWorkMs, clockMs / slownessMax))

const leave = (waiter: Waiter) => {
  const { go, task } = waiter
  if (go !== undefined) task.waiting -= 1
  waiter.go = undefined
  return go
}

/** A database without a node has one of its own. */
export const ofNode = Effect.map(
  Effect.context<never>(),
  (context) => Context.getOrUndefined(context, CurrentTimeshare) ?? new Timeshare(context)
)

export const layer = Layer.effectContext(
  Effect.map(Effect.context<never>(), (context) => {
    const timeshare = new Timeshare(context)
    return Context.make(CurrentTimeshare, timeshare).pipe(
      Context.add(OnActAs, (user) => timeshare.actAs(user))
    )
  })
)

/** A burst, as when many pages of a user open, is not worth a line. */
const lastingMs = 3000
/** A user who has not rested for this long begins anew. */
const gapMs = 1500
const periodMs = 600_000
const linesMax = 20
const restingMax = 100

/**
 * Logs a user who has been made to rest for seconds, with the service that takes the time, and the cure (FA5).
 *
 * Returns a function to call whenever `party` has to rest.
 */
const makeRestLog = (context: Context.Context<never>, usage: () => Usage) => {
  const resting = new Map<string, { readonly sinceMs: number; lastMs: number }>()
  const logged = new Set<string>()
  let periodEndMs = -Infinity

  return (party: string, nowMs: number): void => {
    const known = resting.get(party)
    if (known === undefined || nowMs - known.lastMs > gapMs) {
      if (resting.size >= restingMax) resting.clear()
      return void resting.set(party, { sinceMs: nowMs, lastMs: nowMs })
    }
    known.lastMs = nowMs
    if (nowMs - known.sinceMs < lastingMs) return
    resting.delete(party)
    if (nowMs >= periodEndMs) {
      logged.clear()
      periodEndMs = nowMs + periodMs
    }
    if (logged.has(party) || logged.size >= linesMax) return
    const { parties, windowMs } = usage()
    const found = parties.find((each) => each.party === party)
    if (found === undefined) return
    logged.add(party)
    // An id is the application's text, and may have line breaks.
    const who = JSON.stringify(party).slice(1, -1)
    const taken = `${(found.ms / 1000).toFixed(1)} s of the last ${Math.round(windowMs / 1000)} s`
    Effect.runForkWith(context)(
      Effect.logWarning(
        `${who} exceeds a fair share of this node, and has been throttled for ${lastingMs / 1000} s; it used ${taken}, most of it in ${found.service}. While others are active, this user's calls and live queries get at most ${100 * share} % of the node's time. Make ${found.service} cheaper, or give it a rate limit`
      )
    )
  }
}
