/**
 * Records, inside a worker, which promises, fibers and handles each call starts (TH4, TH18).
 *
 * The async context tells a call's work from that of the handlers' layer. Effect restores that context whenever a
 * fiber resumes.
 */
import { type AnyFiber, isAwaited } from "@distri/rpc/base/effectInternals"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { MixedScheduler, Scheduler } from "effect/Scheduler"
import * as Scope from "effect/Scope"
import { AsyncLocalStorage, createHook } from "node:async_hooks"
import * as v8 from "node:v8"
import type { Handle } from "./pure/Handles.ts"

/** A timer or a native handle. The members with an underscore are those of a timer. */
export interface Resource {
  hasRef(): boolean | undefined
  ref(): unknown
  unref(): unknown
  readonly _destroyed?: boolean
  readonly _idleTimeout?: number
  readonly _repeat?: number | null
}

/** `clearTimeout` sets the delay to -1. */
const hasFired = ({ _destroyed: hasEnded, _idleTimeout: delayMs }: Resource) =>
  hasEnded === true && delayMs !== -1

const owner = Symbol("distri.call")
type Owned = Promise<unknown> & { [owner]?: CallWork | undefined }

let isTracking = false

export class CallWork {
  /** False once the call may have started anything asynchronous. */
  isSynchronous = isTracking
  /** The continuations, by `await` or `then`, that have not run yet. */
  pendingPromises = 0
  /** Whether a fiber has been interrupted after it started I/O, as by the handler's own timeout. */
  hasAbandonedIo = false
  /** Each running fiber, with the scope in which it has started. */
  readonly fibers = new Map<AnyFiber, Scope.Scope | undefined>()

  /** The timeouts that the call has passed to `Promise.race`, each with the continuation that the race has added. */
  readonly raceTimeouts = new Map<Resource, Owned>()

  /** A timeout that has lost its race may never settle, and nothing waits for it. */
  get isWaiting(): boolean {
    let lost = 0
    for (const [timer, continuation] of this.raceTimeouts)
      if (continuation[owner] !== undefined && !hasFired(timer)) lost++
    return this.pendingPromises > lost
  }

  /** Whether a fiber runs that no other fiber and no open scope owns. */
  get hasDetachedFiber(): boolean {
    for (const [fiber, scope] of this.fibers)
      if (!isAwaited(fiber, 1) && (scope === undefined || scope.state._tag === "Closed"))
        return true
    return false
  }
}

export const currentCall = new AsyncLocalStorage<CallWork>()

/** A scheduler sees every fiber, even if a handler provides a `Supervisor` of its own. */
class FiberTracker extends MixedScheduler {
  #lastId = -1

  override shouldYield(fiber: AnyFiber): boolean {
    if (fiber.id !== this.#lastId) addFiber(fiber)
    this.#lastId = fiber.id
    return super.shouldYield(fiber)
  }
}

const addFiber = (fiber: AnyFiber) => {
  const call = currentCall.getStore()
  if (call === undefined || call.fibers.has(fiber)) return
  call.fibers.set(fiber, Context.getOrUndefined(fiber.context, Scope.Scope))
  fiber.addObserver((exit) => {
    call.fibers.delete(fiber)
    if (!Exit.hasInterrupts(exit) || sleeping.has(fiber)) return
    call.hasAbandonedIo ||= hasStartedIo.has(fiber)
    // Bun and Deno report no promises. There, any interrupted wait may have abandoned one.
    if (!isTracking) call.pendingPromises++
  })
}

const sleeping = new WeakSet<AnyFiber>()
const hasStartedIo = new WeakSet<AnyFiber>()

/** The services through which the fibers of a call are recorded. */
export const fiberTracking = (): Context.Context<never> => {
  const live = Clock.Clock.defaultValue()
  const sleep: Clock.Clock["sleep"] = (duration) =>
    Effect.withFiber((fiber) => {
      sleeping.add(fiber)
      return Effect.map(live.sleep(duration), () => void sleeping.delete(fiber))
    })
  return Context.make(Scheduler, new FiberTracker()).pipe(
    Context.add(Clock.Clock, Object.assign(Object.create(live), { sleep }))
  )
}

interface Opened {
  readonly resource: WeakRef<Resource>
  readonly call: CallWork | undefined
  readonly fiber: AnyFiber | undefined
}

let opened: Array<Opened> = []
let sweepAtLength = 0

const sweep = () => {
  opened = opened.filter(({ resource }) => {
    const { _destroyed: hasEnded } = resource.deref() ?? { _destroyed: true }
    return !hasEnded
  })
  sweepAtLength = 2 * opened.length + 64
}

const addResource = (resource: Resource) => {
  if (opened.length >= sweepAtLength) sweep()
  const [call, fiber] = [currentCall.getStore(), Fiber.getCurrent()]
  opened.push({ resource: new WeakRef(resource), call, fiber })
}

/** The promise that was created last, until anything else starts. */
let newestPromise: Owned | undefined
/** The timer that has started right after a promise was created, as in its executor. */
const timerOf = new WeakMap<object, Resource>()
let onContinuation: ((continuation: Owned, parent: unknown) => void) | undefined

/** If several promises of a race have a timer, any of them may be the work and not the timeout. */
const trackRaces = () => {
  const { race } = Promise
  const tracked = function (this: PromiseConstructor, values: Iterable<unknown>) {
    const call = currentCall.getStore()
    const [timeout, other] = Array.isArray(values) ? values.filter((it) => timerOf.has(it)) : []
    if (call !== undefined && timeout !== undefined && other === undefined)
      onContinuation = (continuation, parent) => {
        if (parent === timeout) call.raceTimeouts.set(timerOf.get(timeout)!, continuation)
      }
    try {
      return Reflect.apply(race, this, [values])
    } finally {
      onContinuation = undefined
    }
  }
  // An assignment would throw under `--frozen-intrinsics`.
  Reflect.set(Promise, "race", tracked)
}

/** Starts to record. `earlier` has the resources that the modules have opened. */
export const trackWork = (earlier: ReadonlyArray<Resource>): void => {
  isTracking = true
  earlier.forEach(addResource)
  trackRaces()
  const init = (_id: number, type: string, _trigger: number, resource: object) => {
    const call = currentCall.getStore()
    if (call !== undefined) call.isSynchronous = false
    if (type === "PROMISE") return
    if (type === "Timeout" && call && newestPromise)
      timerOf.set(newestPromise, resource as Resource)
    newestPromise = undefined
    if (type === "Immediate") return
    if ("hasRef" in resource) addResource(resource as Resource)
    const fiber = Fiber.getCurrent()
    if (fiber !== undefined && type !== "Timeout") hasStartedIo.add(fiber)
  }
  // V8's own hooks cost much less for promises.
  createHook(Object.assign({ init }, { trackPromises: false })).enable()
  v8.promiseHooks.createHook({
    init: (promise: Owned, parent: unknown) => {
      const call = currentCall.getStore()
      if (call === undefined) return
      call.isSynchronous = false
      newestPromise = parent === undefined ? promise : undefined
      if (parent === undefined) return
      promise[owner] = call
      call.pendingPromises++
      onContinuation?.(promise, parent)
    },
    settled: (promise: Owned) => {
      const call = promise[owner]
      if (call === undefined) return
      promise[owner] = undefined
      call.pendingPromises--
    }
  })
}

/** The known resources that keep the event loop alive. */
export const openHandles = (call: CallWork): ReadonlyArray<readonly [Resource, Handle]> => {
  sweep()
  return opened.flatMap((entry) => {
    const resource = entry.resource.deref()
    return resource?.hasRef() ? [[resource, describe(resource, entry, call)] as const] : []
  })
}

const describe = (resource: Resource, { call, fiber }: Opened, last: CallWork): Handle => {
  const { _idleTimeout: delayMs, _repeat: repeat } = resource
  const kind = delayMs === undefined ? "connection" : repeat ? "interval" : "timeout"
  const exit = fiber?.pollUnsafe()
  const isSleep = kind === "timeout" && fiber !== undefined && exit === undefined
  return {
    kind,
    // The sleep of a running fiber belongs to that fiber's owner. A fiber of `Effect.runFork` has none.
    isOfCall: call === last && !(isSleep && last.fibers.has(fiber)),
    isAbandoned: isSleep || (exit !== undefined && Exit.hasInterrupts(exit)),
    isRaceTimeout: last.raceTimeouts.has(resource),
    delayMs: delayMs ?? 0
  }
}
