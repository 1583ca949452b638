/**
 * Finds native work that the simulator does not wait for (SIM75). Simulated time races past such work, so a call can
 * time out before the result arrives and reveals the cause. The search slows a run, so it only explains a failure.
 */
import * as Effect from "effect/Effect"
import asyncHooks from "node:async_hooks"
import { Worker } from "node:worker_threads"
import { callingContext } from "./microtasks.ts"
import { active, replace } from "./replace.ts"
import type { SimKernel } from "../SimKernel.ts"
import { mockAdvice, serviceIn, threadsAdvice } from "../advice.ts"
import { watchNativeWork } from "./resources.ts"
import { currentThread } from "./threadCode.ts"

/** Describes the last such work that `run` starts on the given kernel. */
export const findUntrackedWork = Effect.fnUntraced(function* <E>(
  run: Effect.Effect<unknown, E>,
  kernelOfRun: () => SimKernel | undefined
) {
  let problem: string | undefined
  const onWorker = () => {
    const names = currentThread()?.names
    if (names !== undefined && active.kernel === kernelOfRun())
      problem = `the threaded handler of ${names} uses a worker thread, which the simulator cannot replay. ${mockAdvice(names)}`
  }
  const watchMessages = replace(Worker.prototype, "postMessage", (_, args, original) => {
    onWorker()
    return original(...args)
  })
  const init = (_id: number, type: string, _triggerId: number, resource: object) => {
    const { kernel } = active
    if (type === "PROMISE" || kernel === undefined || kernel !== kernelOfRun()) return
    if (currentThread() !== undefined) return type === "WORKER" ? onWorker() : undefined
    const service = serviceIn(callingContext())
    watchNativeWork(type, resource, (isAsync) =>
      queueMicrotask(() => {
        // The run does wait for Web Crypto.
        if (isAsync() && kernel.computations.length === 0)
          problem = threadsAdvice(new Set(service === undefined ? [] : [service]))
      })
    )
  }
  yield* Effect.acquireUseRelease(
    Effect.sync(() => ({
      hook: asyncHooks.createHook({ init }).enable(),
      restore: watchMessages()
    })),
    () => run,
    ({ hook, restore }) =>
      Effect.sync(() => {
        hook.disable()
        restore()
      })
  )
  return problem
})
