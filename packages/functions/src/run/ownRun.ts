/**
 * Keeps what a handler reads and writes within one of its runs.
 *
 * `db` is rejected once the run has ended (FN21).
 *
 * A `Cache`, `Effect.cached` or a `RequestResolver` that outlives a run would give the reads of one run to another,
 * whose commit does not validate them, and whose live result does not follow them (FN22). Each works in a *side fiber*,
 * which is any fiber but the handler's own. Ordinary concurrency uses `db` freely (`plainForks.ts`).
 *
 * Any other side fiber may belong to a cache that the handler has made, or to a shared cache. A *trial* tells them
 * apart, when the fiber first uses `db` at a *site* of a handler: that run is dropped, and two start together. If both
 * get there, they share nothing, and this node trusts the site from then on. The fiber gets no result before, so no
 * cache has one.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { memoize } from "effect/Function"
import * as Latch from "effect/Latch"
import { MaxOpsBeforeYield } from "effect/Scheduler"
import type { Any } from "@distri/database/collection/schema/Definition"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import type { Holding } from "@distri/log/protocol/ExternalDocuments"
import { type Task, taskIn } from "@distri/rpc/admission/task"
import { isDeclared } from "@distri/rpc/service/Policy"
import {
  awaitsExit,
  childrenOf,
  framesOf,
  replaceScheduler,
  wrapResumptions
} from "@distri/rpc/base/effectInternals"
import { Meter } from "../meter.ts"
import { isPlainFork } from "./plainForks.ts"
import { SerialScheduler } from "./serialScheduler.ts"

/** The handler `name`, on the node of `host`. */
export interface Owner {
  readonly host: FunctionHost
  readonly name: string
  readonly pageMaxBytes?: number | undefined
  /** If given, what a run has read counts there, and so beyond the end of the run. */
  readonly holding?: Holding | undefined
  /** A trial would repeat its effects outside the cloud, so only a fiber that resembles a cache's starts one. */
  readonly mayHaveEffects?: boolean
  /** Default: that of the fiber which starts the run. */
  readonly task?: Task
  /** Whether it begins only in its turn, if its party is heavy. */
  readonly takesTurns?: boolean
  /** Whether it begins in a slot of the leader's serial order, which a pause would cost it. */
  readonly hasSlot?: boolean
}

/** Makes a run of the handler, whose `db` must go through `run`. */
type Begin<A, E> = (run: Run) => Effect.Effect<A, E>

/** Calls `begin` once, and more often for a trial. A success is that of the last call. */
export const ownRun = <A, E>(owner: Owner, begin: Begin<A, E>, misses = 0): Effect.Effect<A, E> =>
  Effect.withFiber((parent) => {
    const { context } = parent
    const { host, name, task = taskIn(context, name) } = owner
    const run = new Run(owner, task)
    const turn = owner.takesTurns ? host.timeshare.turnOf(task) : undefined
    // Most runs end at once. So this is no child fiber, and only a run that pauses is tied to its parent.
    const fork = () => {
      const fiber = Effect.runForkWith(context)(run.body(begin))
      const exit = run.held === undefined ? fiber.pollUnsafe() : undefined
      if (exit !== undefined) return exit
      run.notePause(fiber)
      host.timeshare.follow(fiber, task)
      // The parent may be interrupted before it runs the effect below.
      fiber.addObserver(parent.addObserver(() => fiber.interruptUnsafe()))
      return Effect.onInterrupt(
        Effect.andThen(run.settled(fiber), () => finish(fiber)),
        () => Fiber.interrupt(fiber)
      )
    }
    const finish = (fiber: Fiber.Fiber<A, E>) => {
      if (run.held === undefined) return Fiber.join(fiber)
      const next =
        misses < missesMax
          ? Effect.flatMap(trial(owner, task, begin), (hasPassed) =>
              ownRun(owner, begin, hasPassed ? 0 : misses + 1)
            )
          : Effect.die(shared([...run.held.values()][0]!))
      return Effect.andThen(run.drop(fiber), next)
    }
    return turn ? Effect.andThen(turn, fork) : fork()
  })

/** A right handler fails a trial too, if its random numbers take another branch. */
const missesMax = 32

/** Returns whether a site has passed. */
const trial = Effect.fnUntraced(function* <A, E>(owner: Owner, task: Task, begin: Begin<A, E>) {
  const paused = { ...owner, hasSlot: false }
  const twins = [new Run(paused, task), new Run(paused, task)] as const
  const fibers = [yield* twins[0].start(begin), yield* twins[1].start(begin)]
  const settled = twins.map((twin, at) => twin.settled(fibers[at]!))
  yield* Effect.raceAll(settled)
  yield* Effect.yieldNow
  // A twin that is late may wait for the read of the other, so that read has to fail.
  if (twins.some(({ held }) => held === undefined)) for (const twin of twins) twin.release()
  yield* Effect.all(settled)
  const passed = [
    ...reachedByBoth(twins[0].held, twins[1].held),
    ...reachedByBoth(twins[1].held, twins[0].held)
  ]
  for (const site of passed) trustedOn(owner.host).add(site)
  yield* Effect.forEach(twins, (twin, at) => twin.drop(fibers[at]!))
  return passed.length > 0
})

/** A twin that has waited for a semaphore has other frames, so a site that only it has may be the same. */
const reachedByBoth = (own: Run["held"] = new Map(), other: Run["held"] = new Map()) =>
  [...own.keys()].filter(
    (site) =>
      other.has(site) || [...other].some(([each, use]) => !own.has(each) && use === own.get(site))
  )

/** Enough for a turn of the event loop, and for a garbage collection. */
const betweenLoadsMaxMs = 50

const trustedOn = memoize<FunctionHost, Set<string>>(() => new Set())

export class Run {
  /** The sites at which side fibers wait for a trial, with what they do. If there is one, the run does not count. */
  held: Map<string, string> | undefined
  readonly meter: Meter
  readonly host: FunctionHost
  /** Whether the handler has let other work run before its end. */
  hasPaused = false
  /** If true, the handler must join its fibers, because their writes could otherwise be lost. */
  mayWrite = false

  readonly #owner: Owner
  #deferred: Map<string, Effect.Effect<void>> | undefined
  #onHeld: (() => void) | undefined
  #released: Latch.Latch | undefined
  #pausedAtMs = 0
  #isFirstPauseOwn = false
  /** With an engine: the time for which the handler has computed since its first pause, until `#resumedAtMs`. */
  #computingMs = 0
  #resumedAtMs: number | undefined
  #hasEnded = false
  /** The writes of side fibers that have begun and not ended, or that came after the end. */
  #unfinishedWrites = 0

  constructor(owner: Owner, task: Task) {
    this.#owner = owner
    this.host = owner.host
    this.meter = new Meter(owner.host, owner.name, task, owner.pageMaxBytes)
  }

  /** The time since its first pause. */
  get pausedMs(): number {
    return this.hasPaused ? this.host.timeshare.nowMs() - this.#pausedAtMs : 0
  }

  /**
   * Whether its first pause was the handler's own, and not imposed by time sharing, by Effect's automatic yield, or by
   * a load from an engine. After such a load, only the idle time between the reads shows a pause.
   */
  get pausesItself(): boolean {
    if (this.#isFirstPauseOwn) return true
    if (!this.host.isExternal || !this.hasPaused) return false
    const pausedMs = (this.#resumedAtMs ?? this.host.timeshare.nowMs()) - this.#pausedAtMs
    return pausedMs - this.#computingMs - (this.meter.readingMs ?? 0) > betweenLoadsMaxMs
  }

  notePause(fiber: AnyFiber): void {
    const hasYielded = fiber.currentOpCount % fiber.getRef(MaxOpsBeforeYield) === 0
    this.hasPaused = true
    this.#isFirstPauseOwn = this.meter.task.waiting === 0 && !this.meter.isReading && !hasYielded
    const { nowMs } = this.host.timeshare
    this.#pausedAtMs = nowMs()
    if (this.#isFirstPauseOwn || !this.host.isExternal) return
    wrapResumptions(fiber, (resume) => {
      const startMs = (this.#resumedAtMs = nowMs())
      resume()
      this.#computingMs += nowMs() - startMs
      this.#resumedAtMs = undefined
    })
  }

  /** Runs `check` once the handler has succeeded, like a deferred constraint. It replaces an earlier one with its `name`. */
  defer(name: string, check: Effect.Effect<void>): void {
    ;(this.#deferred ??= new Map()).set(name, check)
  }

  /** Makes the run fail if its handler returns before `writing` has ended. */
  trackWrite<A, E>(writing: Effect.Effect<A, E>): Effect.Effect<A, E> {
    if (Fiber.getCurrent() === this.meter.fiber) return writing
    const add = (count: number) => Effect.sync(() => (this.#unfinishedWrites += count))
    return Effect.acquireUseRelease(
      add(1),
      () => writing,
      () => add(-1)
    )
  }

  start<A, E>(begin: Begin<A, E>): Effect.Effect<Fiber.Fiber<A, E>> {
    return Effect.forkChild(this.body(begin), startImmediately)
  }

  /** Needs a fiber of its own. */
  body<A, E>(begin: Begin<A, E>): Effect.Effect<A, E> {
    return Effect.withFiber((fiber) => {
      this.meter.fiber = fiber
      const { hasSlot, holding, host } = this.#owner
      if (hasSlot === true) replaceScheduler(fiber, (inner) => new SerialScheduler(inner, this))
      const own = holding === undefined ? host.memory?.hold() : undefined
      if (own !== undefined) fiber.addObserver(() => own.release())
      this.meter.holding = holding ?? own
      return Effect.flatMap(Effect.exit(begin(this)), (exit) => this.#end(exit, fiber))
    })
  }

  /** Waits until the run has ended, or is held. */
  settled(fiber: AnyFiber): Effect.Effect<void> {
    return Effect.callback((resume) => {
      if (this.held !== undefined) return resume(Effect.void)
      // Not at once, because the side fiber is still running.
      this.#onHeld = () => resume(Effect.yieldNow)
      return Effect.sync(fiber.addObserver(() => resume(Effect.void)))
    })
  }

  /** Fails the reads and writes that are held. */
  release(): void {
    ;(this.#released ??= Latch.makeUnsafe()).openUnsafe()
  }

  drop(fiber: AnyFiber): Effect.Effect<void> {
    return Effect.suspend(() => {
      // The interruption comes first, so that only a fiber that the run does not own sees a failure.
      fiber.interruptUnsafe()
      this.release()
      return Effect.asVoid(Fiber.await(fiber))
    })
  }

  #end<A, E>(exit: Exit.Exit<A, E>, fiber: AnyFiber): Effect.Effect<A, E> {
    this.#hasEnded = true
    if (Exit.isFailure(exit) || !this.mayWrite) return exit
    const checked = () => {
      if (this.#unfinishedWrites > 0 || hasChildren(fiber)) return Effect.die(unjoined(this.#owner))
      return this.#deferred ? Effect.andThen(Effect.all(this.#deferred.values()), exit) : exit
    }
    // A child that was never joined has not begun yet. One that only logs ends at once.
    return hasChildren(fiber) ? Effect.andThen(Effect.yieldNow, checked) : checked()
  }

  /** Precedes each use of `db`. If the calling fiber may not proceed, returns the effect to run instead. */
  checkUse(definition: Any, method: Method): Effect.Effect<never> | undefined {
    if (this.#hasEnded && method === "write") this.#unfinishedWrites += 1
    const owner = this.#owner
    if (isDeclared(definition) && !owner.host.gate.options.ruled.has(definition.collection))
      return Effect.die(lacksRules(definition))
    if (this.#hasEnded && this.held === undefined) {
      // Nobody may be waiting for this fiber.
      const error = outlived(owner)
      return Effect.andThen(Effect.logError(error.message), Effect.die(error))
    }
    const fiber = Fiber.getCurrent()!
    const main = this.meter.fiber!
    if (fiber === main || isPlainFork(fiber, main)) return undefined
    const frames = siteOf(fiber, main)
    if (owner.mayHaveEffects && !mayBeKept(frames)) return undefined
    const use = `${owner.name} makes a ${method} of ${definition.collection}`
    const site = frames + use
    if (trustedOn(owner.host).has(site)) return undefined
    ;(this.held ??= new Map()).set(site, use)
    this.#onHeld?.()
    const released = (this.#released ??= Latch.makeUnsafe())
    return Effect.andThen(released.await, Effect.die(shared(use)))
  }
}

type Method = "get" | "find" | "count" | "grouping" | "write"
type AnyFiber = Fiber.Fiber<unknown, unknown>

const hasChildren = (fiber: AnyFiber): boolean => childrenOf(fiber).size > 0

/** A recursion must not have a new site at each depth. */
const framesMax = 12

/** Tells most places apart at which `side` may be, by the kinds of its outermost frames. `main` has started it. */
const siteOf = (side: AnyFiber, main: AnyFiber): string =>
  (side.context === main.context ? "" : "Context ") + framesOf(side, framesMax)

/** Whether a cache or a resolver may have started the fiber itself: each awaits its exit, or has a context for it. */
const mayBeKept = (site: string): boolean => site.startsWith("Context ") || awaitsExit(site)

const startImmediately = { startImmediately: true }

/** The program has made rules for the collection, and has not given them to this node (AC9). */
const lacksRules = ({ collection }: Any) =>
  new Error(
    `${collection} has rules, which this node lacks: provide the result of its rules(...) to the layer of the node (in an App: handlers)`
  )

const unjoined = ({ name }: Owner) =>
  new Error(
    `${name} has returned before a fiber that it forked, whose writes would be lost; join or interrupt that fiber, or offer a job`
  )

const outlived = ({ name }: Owner) =>
  new Error(
    `db was used after the run of ${name} had ended; join each fiber before the handler returns, and keep no context of a run in a variable`
  )

const shared = (use: string) =>
  new Error(
    `${use} through a Cache, Effect.cached or RequestResolver that several runs share, so a run would get what another has read; make it inside the handler, or use db directly`
  )
