/**
 * Follows the code of threaded handlers through promises and callbacks, and reports its native work to `NativeWork`.
 * The hook is enabled only during runs that have started a thread.
 *
 * **Gotchas**
 *
 * - Nothing can delay the callback of an addon. It runs between turns, with the simulated platform. Only the promise
 *   reactions and fibers that it wakes are held.
 * - A module is loaded by the first run only, so loading must leave no trace. It runs with the real platform, and
 *   counts as one piece of work even if the module is cached.
 */
import { InProcessThread, threadObserver } from "@distri/rpc/threads/InProcessThread"
import * as Fiber from "effect/Fiber"
import asyncHooks from "node:async_hooks"
import { active, type AnyFunction, replace, type Replacement } from "./replace.ts"
import type { SimKernel } from "../SimKernel.ts"
import type { SimProcess } from "../SimProcess.ts"
import { mockAdvice } from "../advice.ts"
import { NativeWork } from "../NativeWork.ts"
import { isCalledByLoader, unsupportedWork, watchNativeWork } from "./resources.ts"

/** The thread that a promise or callback belongs to. */
interface Owner {
  readonly thread: InProcessThread
  readonly process: SimProcess
  readonly work: NativeWork
  /** The position of the native work from which the callback descends. */
  readonly order: number
}

/** Of threads and of asynchronous resources. "platform" marks work that runs outside the simulation for a thread. */
const owners = new WeakMap<object, Owner | "platform">()

/** The callbacks that are running, innermost last, each with the kernel that was active before it. */
const frames: Array<{ id: number; owner: Owner | "platform"; outer: SimKernel | undefined }> = []

let runCount = 0
let nextOrder = 0

const currentOwner = (): Owner | undefined => {
  const ofCallback = frames.at(-1)?.owner
  if (runCount === 0 || ofCallback === "platform") return undefined
  const fiber = Fiber.getCurrent()
  if (fiber === undefined) return ofCallback
  // A thread's reply resumes a fiber of its node synchronously, and that fiber is not the thread's.
  const thread = fiber.getRef(InProcessThread)
  if (thread === undefined) return undefined
  return thread === ofCallback?.thread ? ofCallback : (owners.get(thread) as Owner | undefined)
}

/** The thread whose code is running. */
export const currentThread = (): InProcessThread | undefined => currentOwner()?.thread

/** Makes the callback of a simulated timer belong to the thread that sets the timer. */
export const bindToThread = (callback: AnyFunction): AnyFunction =>
  currentOwner() === undefined ? callback : asyncHooks.AsyncResource.bind(callback)

const enter = (id: number, owner: Owner | "platform") => {
  frames.push({ id, owner, outer: active.kernel })
  if (owner === "platform") active.kernel = undefined
  else {
    active.kernel = owner.process.kernel
    active.kernel.currentProcess = owner.process
  }
}

const leave = (id: number) => {
  if (frames.at(-1)?.id === id) active.kernel = frames.pop()!.outer
}

/** Runs `start` outside the simulation. When a thread awaits the result, the run waits for it. */
export const runOnPlatform = <A>(start: () => Promise<A>): Promise<A> => {
  enter(-1, "platform")
  try {
    return Object.setPrototypeOf(start(), ThreadPromise.prototype)
  } finally {
    leave(-1)
  }
}

/** A stack trace is costly. An import begins with a promise of the loader itself, which makes the thread busy. */
const isImporting = ({ thread, work }: Owner, callee: AnyFunction) =>
  isCalledByLoader(callee, work.busyThreads.has(thread) ? 40 : 6)

const rethrow = (error: unknown) => {
  throw error
}

/** Holds a thread's reactions until a turn. `await` calls `then`, because the constructor is not `Promise`. */
class ThreadPromise extends Promise<any> {
  static override readonly [Symbol.species] = Promise

  // oxlint-disable-next-line unicorn/no-thenable -- it is a promise
  override then(onValue?: AnyFunction | null, onError?: AnyFunction | null): Promise<any> {
    const owner = currentOwner()
    const isWork = owners.get(this) === "platform"
    if (owner === undefined || (isWork && isImporting(owner, this.then)))
      return super.then(onValue, onError)
    const { process, thread, work } = owner
    const order = process.kernel.isInTurn ? nextOrder++ : owner.order
    if (isWork)
      work.start(this, { thread, type: "an import or a computation", isAsync: () => true })
    const inTurn = (react: AnyFunction) => (result: unknown) => {
      if (isWork) work.end(this)
      else if (process.kernel.isInTurn) return react(result)
      const released = new Promise<void>((resolve) => work.hold(thread, order, resolve))
      return super.then.call(released, () => react(result))
    }
    return super.then(
      inTurn(typeof onValue === "function" ? onValue : (value) => value),
      inTurn(typeof onError === "function" ? onError : rethrow)
    )
  }
}

const init = (_id: number, type: string, _triggerId: number, resource: object): void => {
  // Effect creates this after a fiber has suspended, so it would belong to the code that had woken the fiber.
  if (type === "effect/Fiber") return
  if (frames.at(-1)?.owner === "platform") return void owners.set(resource, "platform")
  const owner = currentOwner()
  if (owner === undefined) return
  const { process, thread, work } = owner
  if (type === "PROMISE" && Object.getPrototypeOf(resource) === Promise.prototype)
    Object.setPrototypeOf(resource, ThreadPromise.prototype)
  if (isImporting(owner, init)) {
    owners.set(resource, "platform")
    return work.markBusy(thread)
  }
  owners.set(resource, owner)
  if (unsupportedWork.has(type)) {
    const problem = `the threaded handler of ${thread.names} started ${unsupportedWork.get(type)}, which the simulator cannot replay`
    return process.kernel.stop("Stray", `${problem}. ${mockAdvice(thread.names)}`)
  }
  watchNativeWork(type, resource, (isAsync) => {
    const starter = currentOwner()
    if (starter === undefined) return
    const order = starter.process.kernel.isInTurn ? nextOrder++ : starter.order
    owners.set(resource, { ...starter, order })
    starter.work.start(resource, { thread: starter.thread, type, isAsync })
  })
}

const before = (id: number): void => {
  const resource = asyncHooks.executionAsyncResource()
  const owner = owners.get(resource)
  if (owner === "platform") return enter(id, owner)
  if (owner === undefined || owner.work.isClosed) return
  if (resource instanceof Promise) owner.work.checkWakeup(owner.thread)
  owner.work.end(resource)
  enter(id, owner)
}

/** Created on demand, because Bun warns of it. */
let hook: asyncHooks.AsyncHook | undefined

const onStart = (process: SimProcess, thread: InProcessThread): void => {
  const { kernel } = process
  if (kernel.nativeWork === undefined) {
    kernel.nativeWork = new NativeWork(kernel)
    kernel.holdThreadTask = holdTask
    hook ??= asyncHooks.createHook({ init, before, after: leave })
    if (runCount++ === 0) hook.enable()
  }
  owners.set(thread, { thread, process, work: kernel.nativeWork, order: nextOrder++ })
}

const holdTask = (release: () => void): boolean => {
  const owner = currentOwner()
  if (owner?.work.isClosed === false) owner.work.hold(owner.thread, owner.order, release)
  return owner !== undefined
}

/** Call this when the run has ended. */
export const forgetThreads = ({ nativeWork }: SimKernel): void => {
  if (nativeWork === undefined) return
  nativeWork.close()
  if (--runCount === 0) hook?.disable()
}

export const threadReplacements: ReadonlyArray<Replacement> = [
  replace(threadObserver, "onStart", (caller, [thread]) => onStart(caller, thread)),
  // V8 compiles in the background, without an asynchronous resource.
  ...["compile", "instantiate"].map((key) =>
    replace(Reflect.get(globalThis, "WebAssembly") ?? {}, key, (_, args, original) =>
      currentOwner() === undefined ? original(...args) : runOnPlatform(() => original(...args))
    )
  )
]
