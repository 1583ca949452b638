/**
 * What becomes of a promise that is rejected while nobody waits for it. Node.js ends the process, and with
 * it all other requests; the client would carry the call that did it to the next node.
 */
import { HandlerOwner } from "@distri/core/rpc/RequestContext"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { AsyncLocalStorage } from "node:async_hooks"

/** Tells the request in whose handler the code runs. Effect restores it whenever a fiber goes on. */
const failing = new AsyncLocalStorage<(error: unknown) => void>()

/** Before version 24 it slows down every promise of the process, so there such an error is only logged. */
const isCheap = Number.parseInt(process.versions.node, 10) >= 24

export const layer: Layer.Layer<never> = isCheap
  ? Layer.succeed(HandlerOwner, (start, fail) => failing.run(fail, start))
  : Layer.empty

/** From now on such an error ends one request, or is only logged. */
export const handled = Effect.map(Effect.context<never>(), (context) => {
  process.on("unhandledRejection", (reason) => {
    failing.getStore()?.(reason)
    Effect.runForkWith(context)(
      Effect.logError(
        "a promise was rejected and nobody waited for it: add the missing await, or catch it",
        Cause.die(reason)
      )
    )
  })
})
