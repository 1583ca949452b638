/** The platform's timers, as timers of the calling process. */
import timers from "node:timers"
import timerPromises from "node:timers/promises"
import { bindToThread } from "./threadCode.ts"
import type { SimProcess } from "../SimProcess.ts"
import type { Timer } from "../TimerHeap.ts"
import { type AnyFunction, replace, type Replacement } from "./replace.ts"

/** As in Node.js, a delay that is out of range is 1 ms. */
const delayOf = (ms: unknown): number => (Number(ms) >= 1 && Number(ms) < 2 ** 31 ? Number(ms) : 1)

/** Time advances, so that a loop of `setImmediate` that waits for a timer ends. */
const immediateMs = 0.01

/** The handles that were converted to numbers, which `clearTimeout` accepts too. */
const numbered = new WeakMap<SimProcess, Array<Handle>>()

class Handle {
  private readonly start: () => Timer
  private readonly owner: SimProcess
  private timer: Timer
  private isClosed = false
  private isReferenced = true

  constructor(
    owner: SimProcess,
    ms: number,
    callback: AnyFunction,
    args: Array<unknown>,
    repeats = false
  ) {
    if (typeof callback !== "function") throw new TypeError("the callback must be a function")
    this.owner = owner
    const bound = bindToThread(callback)
    this.start = () =>
      owner.kernel.setTimer(owner, ms, () => {
        // A paused process holds timers that were due, and may clear one before it runs.
        if (this.isClosed) return
        if (repeats) this.refresh()
        bound.apply(this, args)
      })
    this.timer = this.start()
  }

  ref(): this {
    this.isReferenced = true
    return this
  }

  unref(): this {
    this.isReferenced = false
    return this
  }

  hasRef(): boolean {
    return this.isReferenced
  }

  refresh(): this {
    this.owner.kernel.cancel(this.timer)
    if (!this.isClosed) this.timer = this.start()
    return this
  }

  close(): this {
    this.isClosed = true
    this.owner.kernel.cancel(this.timer)
    return this
  }

  [Symbol.dispose](): void {
    this.close()
  }

  [Symbol.toPrimitive](): number {
    const handles = numbered.get(this.owner) ?? []
    numbered.set(this.owner, handles)
    return handles.indexOf(this) + 1 || handles.push(this)
  }
}

const clear = (caller: SimProcess, [given]: Array<any>, original: AnyFunction): void => {
  const handle = typeof given === "object" ? given : numbered.get(caller)?.[Number(given) - 1]
  if (handle instanceof Handle) handle.close()
  else original(given)
}

interface Abortable {
  readonly signal?: AbortSignal | undefined
}

export const sleep = <A>(caller: SimProcess, ms: number, value: A, { signal }: Abortable = {}) =>
  new Promise<A>((resolve, reject) => {
    const abort = () => {
      handle.close()
      const error = new Error("The operation was aborted", { cause: signal?.reason })
      reject(Object.assign(error, { name: "AbortError", code: "ABORT_ERR" }))
    }
    const finish = () => {
      signal?.removeEventListener("abort", abort)
      resolve(value)
    }
    const handle = new Handle(caller, ms, finish, [])
    if (signal?.aborted === true) abort()
    else signal?.addEventListener("abort", abort, { once: true })
  })

async function* ticks(caller: SimProcess, [ms, value, options]: Array<any>) {
  while (true) yield await sleep(caller, delayOf(ms), value, options)
}

export const timerReplacements: ReadonlyArray<Replacement> = [
  ...[globalThis, timers].flatMap((target) => [
    replace(
      target,
      "setTimeout",
      (caller, [run, ms, ...args]) => new Handle(caller, delayOf(ms), run, args)
    ),
    replace(
      target,
      "setInterval",
      (caller, [run, ms, ...args]) => new Handle(caller, delayOf(ms), run, args, true)
    ),
    replace(
      target,
      "setImmediate",
      (caller, [run, ...args]) => new Handle(caller, immediateMs, run, args)
    ),
    ...["clearTimeout", "clearInterval", "clearImmediate"].map((key) => replace(target, key, clear))
  ]),
  replace(timerPromises, "setTimeout", (caller, [ms, value, options]) =>
    sleep(caller, delayOf(ms), value, options)
  ),
  replace(timerPromises, "setImmediate", (caller, [value, options]) =>
    sleep(caller, immediateMs, value, options)
  ),
  replace(timerPromises, "setInterval", ticks),
  replace(timerPromises.scheduler, "wait", (caller, [ms, options]) =>
    sleep(caller, delayOf(ms), undefined, options)
  ),
  replace(timerPromises.scheduler, "yield", (caller) => sleep(caller, immediateMs, undefined)),
  replace(AbortSignal, "timeout", (caller, [ms]) => {
    const controller = new AbortController()
    caller.kernel.setTimer(caller, delayOf(ms), () =>
      controller.abort(new DOMException("The operation was aborted due to timeout", "TimeoutError"))
    )
    return controller.signal
  })
]
