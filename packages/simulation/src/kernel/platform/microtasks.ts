/** Tells the kernel when a task has left microtasks, and which process each of them belongs to. */
import type * as Context from "effect/Context"
import * as Fiber from "effect/Fiber"
import * as v8 from "node:v8"
import type { SimProcess } from "../SimProcess.ts"
import { active, type AnyFunction, replace, type Replacement, replaceValue } from "./replace.ts"

const { nextTick } = process

const owners = new WeakMap<object, SimProcess>()

const contexts = new WeakMap<object, Context.Context<never> | undefined>()
let resumed: Context.Context<never> | undefined

/** That of the running fiber, or after an `await`, of the fiber that has begun the chain of promises. */
export const callingContext = (): Context.Context<never> | undefined =>
  Fiber.getCurrent()?.context ?? resumed

/** False on a runtime without promise hooks. There, every task may have left microtasks. */
export let seesPromises = true

const touch = (): void => {
  if (active.kernel !== undefined) active.kernel.hasMicrotasks = true
}

const hooks: v8.HookCallbacks = {
  init: (promise) => {
    const owner = active.kernel?.currentProcess
    if (owner !== undefined) owners.set(promise, owner)
    if (owner?.kernel.internet?.onFetch) contexts.set(promise, callingContext())
    touch()
  },
  settled: touch,
  before: (promise) => {
    const { kernel } = active
    if (kernel === undefined) return
    resumed = contexts.get(promise)
    const owner = owners.get(promise)
    if (owner?.kernel === kernel) kernel.currentProcess = owner
    if (!kernel.admitMicrotask()) cutPromises()
  },
  after: () => void (resumed = undefined)
}

let isCut = false

/** Ends an endless loop of promises: until the microtask queue is empty, no promise resumes what awaits it. */
const cutPromises = (): void => {
  if (isCut) return
  isCut = true
  // `await` calls `then` only if the promise has another constructor than `Promise`.
  const restorers = ["constructor", "then"].map((key) =>
    replaceValue(Promise.prototype, key, () => () => {})()
  )
  nextTick(() => {
    for (const restore of restorers) restore()
    isCut = false
  })
}

const watchPromises: Replacement = () => {
  try {
    return v8.promiseHooks.createHook(hooks) as () => void
  } catch {
    seesPromises = false
    return () => {}
  }
}

const enqueue = (caller: SimProcess, [callback, ...args]: Array<any>, original: AnyFunction) => {
  touch()
  original(() => {
    caller.kernel.currentProcess = caller
    try {
      if (caller.kernel.admitMicrotask()) callback(...args)
    } catch (cause) {
      caller.kernel.stopThrown(`a task of ${caller.name} threw`, cause)
    }
  })
}

/** Keeps the unhandled rejections of simulated code from the listeners of the test runner. */
const reportRejections = (emit: AnyFunction) =>
  function (this: unknown, event: string, ...args: Array<any>) {
    const owner = event === "unhandledRejection" ? owners.get(args[1]) : undefined
    if (owner === undefined) return emit.call(this, event, ...args)
    owner.kernel.stopThrown(`${owner.name} did not handle a rejected promise`, args[0])
    return true
  }

export const microtaskReplacements: ReadonlyArray<Replacement> = [
  watchPromises,
  replace(globalThis, "queueMicrotask", enqueue),
  replace(process, "nextTick", enqueue),
  replaceValue(process, "emit", reportRejections)
]
