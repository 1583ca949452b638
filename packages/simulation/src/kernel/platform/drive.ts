/**
 * Drives a run on the real event loop, so that simulated code may use promises (SIM13).
 *
 * ```
 *   turn:  tasks, until one leaves microtasks | all microtasks | the rest of the event loop
 *          <------------- simulated -------------------------> <---------- real ---------->
 * ```
 *
 * A turn starts in a callback of its own, when no microtask is queued. So all code that runs until the queue
 * is empty again is the run's, and only that code sees the simulated platform (`replace.ts`). Other
 * runs, the test's timers and an interruption get their chance between turns.
 */
import nodeCrypto from "node:crypto"
import { syncBuiltinESMExports } from "node:module"
import timers from "node:timers"
import { watchGlobals } from "@distri/functions/queries/ImpureQueries"
import { loadLazyModules } from "@distri/rpc/base/lazyModule"
import * as Effect from "effect/Effect"
import { forgetThreads, threadReplacements } from "./threadCode.ts"
import { OnAdvance, OnChecked, OnNativeWait } from "../OnAdvance.ts"
import { clockReplacements } from "./clocks.ts"
import { cryptographyReplacements } from "./cryptography.ts"
import { fetchReplacement } from "./fetch.ts"
import { microtaskReplacements, seesPromises } from "./microtasks.ts"
import { active } from "./replace.ts"
import { timerReplacements } from "./timers.ts"
import { runWithoutTurns, type SimKernel, type Steps } from "../SimKernel.ts"
import { withSynchronousDigest } from "../synchronousDigest.ts"

const { setImmediate } = timers
const { nextTick } = process
const { queueMicrotask } = globalThis

const replacements = [
  ...microtaskReplacements,
  ...timerReplacements,
  ...clockReplacements,
  ...cryptographyReplacements,
  ...threadReplacements,
  fetchReplacement,
  // Last, because the simulated clocks and random numbers do not call the functions that they replace.
  () => watchGlobals(nodeCrypto)
]

let runCount = 0
let restorers: ReadonlyArray<() => void> = []

const replacePlatform = Effect.sync(() => {
  if (runCount++ > 0) return
  restorers = replacements.map((install) => install())
  syncBuiltinESMExports()
})

const restorePlatform = Effect.sync(() => {
  if (--runCount > 0) return
  for (const restore of restorers.toReversed()) restore()
  syncBuiltinESMExports()
})

/** What the names of Node.js for pending work mean to a user. */
const realWork: ReadonlyArray<readonly [RegExp, string]> = [
  [/^FSReq/, "file I/O"],
  [/^(GetAddrInfo|GetNameInfo|Query)/, "a DNS lookup"],
  [/^(TCP|UDP|Connect)/, "a socket"],
  [/^Process/, "a child process"],
  [/^Timeout/, "a real timer, through a function that was saved before the run"]
]

const pendingWork = (): Array<string> => process.getActiveResourcesInfo?.() ?? []

const reportRealWork = (kernel: SimKernel, before: Array<string>): void => {
  for (const name of pendingWork()) {
    const index = before.indexOf(name)
    if (index >= 0) before.splice(index, 1)
    else {
      const work = realWork.find(([pattern]) => pattern.test(name))
      if (work !== undefined) kernel.realWork.add(work[1])
    }
  }
}

/** Runs `body` and all its microtasks as simulated code. */
const turn = <A>(kernel: SimKernel, body: () => A): Promise<A> =>
  new Promise((resolve, reject) => {
    setImmediate(() => {
      const before = pendingWork()
      let settle: () => void
      // A tick that a microtask queues runs after all microtasks. But those may have queued further ticks.
      const awaitMicrotasks = () => {
        kernel.hasMicrotasks = false
        queueMicrotask(() => nextTick(() => (kernel.hasMicrotasks ? awaitMicrotasks() : finish())))
      }
      const finish = () => {
        active.kernel = undefined
        kernel.isInTurn = false
        if (!kernel.nativeWork?.isBusy) reportRealWork(kernel, before)
        settle()
      }
      active.kernel = kernel
      kernel.isInTurn = true
      try {
        const result = withSynchronousDigest(body)
        settle = () => resolve(result)
      } catch (error) {
        settle = () => reject(error)
      }
      awaitMicrotasks()
    })
  })

const runTurns = async <A>(kernel: SimKernel, steps: Steps<A>, signal: AbortSignal): Promise<A> => {
  kernel.seesPromises = seesPromises
  while (true) {
    if (kernel.nativeWork?.isBusy) await kernel.nativeWork.awaitAll(signal)
    const deliverResult = await kernel.computations.shift()
    const step = await turn(kernel, () => {
      signal.throwIfAborted()
      return deliverResult === undefined ? steps.next() : void deliverResult()
    })
    // One more turn, before which Node.js reports the unhandled rejections of the last.
    if (step?.done === true) return turn(kernel, () => step.value)
  }
}

/** Runs `steps` to their end. The platform's own functions are back when the Effect ends, however it ends. */
export const drive = <A>(kernel: SimKernel, steps: Steps<A>): Effect.Effect<A> =>
  Effect.withFiber((fiber) => {
    kernel.onAdvance = fiber.getRef(OnAdvance)
    kernel.onChecked = fiber.getRef(OnChecked)
    kernel.onNativeWait = fiber.getRef(OnNativeWait)
    // `Effect.runSync` cannot wait for microtasks, so there a program that awaits a promise stalls.
    return fiber.cache.scheduler.executionMode === "sync"
      ? Effect.sync(() => withSynchronousDigest(() => runWithoutTurns(steps)))
      : Effect.acquireUseRelease(
          Effect.andThen(loadLazyModules, replacePlatform),
          () => Effect.promise((signal) => runTurns(kernel, steps, signal)),
          () => Effect.map(restorePlatform, () => forgetThreads(kernel))
        )
  })
