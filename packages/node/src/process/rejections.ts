/**
 * Keeps an unhandled promise rejection from crashing the node. By default Node.js exits, which fails all
 * other requests, and the client's retry would then crash the next node.
 */
import { UncaughtErrorHook } from "@distri/rpc/request/RequestContext"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { AsyncLocalStorage } from "node:async_hooks"

/** Holds the callback that fails the current request. Effect restores the store whenever a fiber resumes. */
const failCallbackStorage = new AsyncLocalStorage<(error: unknown) => void>()

/** `AsyncLocalStorage` slows down every promise before Node.js 24, so older versions only log a rejection. */
const isAsyncStorageCheap = Number.parseInt(process.versions.node, 10) >= 24

/** Starts each handler in an async context that holds the `fail` callback of its request. */
export const layer: Layer.Layer<never> = isAsyncStorageCheap
  ? Layer.succeed(UncaughtErrorHook, (start, fail) => failCallbackStorage.run(fail, start))
  : Layer.empty

/** Under `distri dev`, a process runs one program after another. */
let listener: ((reason: unknown) => void) | undefined

/** Installs a listener that logs each unhandled rejection, and fails the request that caused it, if known. */
export const installListener = Effect.map(Effect.context<never>(), (context) => {
  if (listener) process.off("unhandledRejection", listener)
  listener = (reason) => {
    failCallbackStorage.getStore()?.(reason)
    Effect.runForkWith(context)(
      Effect.logError(
        "unhandled promise rejection: add the missing await, or catch it",
        Cause.die(reason)
      )
    )
  }
  process.on("unhandledRejection", listener)
})
