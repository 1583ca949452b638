/** Calls the handler of a service, and honours the wrappers of Effect's `Rpc` around what it returns (OP3). */
import * as Effect from "effect/Effect"
import * as Rpc from "effect/rpc/Rpc"
import * as Stream from "effect/Stream"
import * as Parts from "../codec/values/Parts.ts"
import { type Admitted, CurrentRequest, type Request } from "../request/RequestContext.ts"
import type * as Service from "../service/Service.ts"
import { handlerOptions } from "./intercept.ts"

type Handler = Effect.Effect<unknown, unknown>

/** By request: returns the mistake for which a handler that has succeeded fails all the same (FN48). */
export const finalChecks = new WeakMap<Admitted, () => Error | undefined>()

/** Returns a function that calls the handler. A returned stream becomes the effect's success value. */
export const makeInvoke = (service: Service.Any, registration: Rpc.Handler<string>) => {
  const { output, streamKind } = Parts.of(service)

  const toEffect = (result: unknown): Handler => {
    if (Effect.isEffect(result)) return result as Handler
    return output === undefined
      ? Effect.die(new Error(notAnEffectMessage(service, result)))
      : Effect.succeed(result)
  }

  const unwrap = ({ fork, uninterruptible, value }: Rpc.Wrapper<unknown>, request: Request) => {
    if (uninterruptible && streamKind !== undefined)
      throw new TypeError(
        `the handler of ${service._tag} returned Rpc.uninterruptible, but a stream must end when its other side is gone; put Effect.uninterruptible around each step`
      )
    const handler = uninterruptible ? runToEnd(toEffect(value), request) : toEffect(value)
    return fork ? Effect.andThen(freeSlot(request), handler) : handler
  }

  return (payload: unknown, request: Request): Handler => {
    try {
      const returned: unknown = registration.handler(payload, handlerOptions(service, request))
      const isObject = typeof returned === "object" && returned !== null
      const handler =
        isObject && Rpc.isWrapper(returned) ? unwrap(returned, request) : toEffect(returned)
      return Effect.flatMapEager(handler, (result) => {
        const mistake = request.admitted && finalChecks.get(request.admitted)?.()
        return mistake ? Effect.die(mistake) : Effect.succeed(result)
      })
    } catch (defect) {
      return Effect.die(defect)
    }
  }
}

/** Lifts the deadline too, which would otherwise fail the calls and writes that the handler has yet to make. */
const runToEnd = (handler: Handler, request: Request) =>
  Effect.uninterruptible(
    Effect.provideService(handler, CurrentRequest, { ...request, deadlineMs: Infinity })
  )

/** From here on, the request does not count towards the `concurrency` of its service. */
export const freeSlot = (request: Request) => Effect.sync(() => request.admitted?.freeSlot())

/** Explains the mistake of a JavaScript handler that does not return an Effect. */
const notAnEffectMessage = ({ _tag }: Service.Any, result: unknown): string => {
  const handler = `the handler of ${_tag}`
  if (result instanceof Promise)
    return `${handler} is async, and has to return an Effect: write Effect.promise(() => ...) around the promise, or Effect.fn(function* () { ... }) instead of async`
  if (Stream.isStream(result))
    return `${handler} returned a Stream: give the service the option stream: true`
  if (result === undefined)
    return `${handler} returned nothing, and has to return an Effect: is there a return?`
  if (Object.prototype.toString.call(result) === "[object Generator]")
    return `${handler} is a generator, and has to return an Effect: write Effect.fn(...) around its function`
  return `${handler} returned no Effect: write Effect.succeed(...) around its result`
}
