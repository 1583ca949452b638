/** Serves the requests that another server hands over: one fiber for each, which a disconnect interrupts. */
import * as Effect from "effect/Effect"
import type { GatewayHandler } from "../GatewayOptions.ts"
import type { Deployment } from "./deployment.ts"
import type { Dispatch } from "./dispatcher.ts"
import { Problem } from "./problem.ts"
import type { Resources } from "./resources.ts"
import { makeListeners, reject } from "./server.ts"
import { finishRequests } from "./stop.ts"
import { WebExchange } from "./webExchange.ts"

export const closed = new Problem(503, "the gateway has been closed; try again later")

/** Drains when the scope closes. */
export const makeHandler = Effect.fnUntraced(function* (
  settings: Deployment,
  resources: Resources,
  dispatch: Dispatch
) {
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  const listeners = yield* makeListeners(settings, resources, dispatch)
  const running = new Set<WebExchange>()

  const serve = (request: Request, respond: (response: Response) => void, address?: string) => {
    const exchange = new WebExchange(request, respond, resources, settings.basePath, address)
    const disconnect = () => exchange.disconnect()
    if (request.signal.aborted) return disconnect()
    // A server cancels the body right after it aborts. If the body failed first, the server would log that.
    const onAbort = () => queueMicrotask(disconnect)
    request.signal.addEventListener("abort", onAbort)
    running.add(exchange)
    const isOverLimit = ++resources.requests > settings.limits.requestsMax
    const answer = resources.draining.isOpen()
      ? Effect.flatMap(settings.formatError(closed), (problem) => exchange.sendProblem(problem))
      : dispatch(exchange, isOverLimit)
    fork(Effect.raceFirst(answer, exchange.response.broken.await)).addObserver(() => {
      resources.requests--
      running.delete(exchange)
      request.signal.removeEventListener("abort", onAbort)
      exchange.body.release()
      // Does nothing after a complete response.
      disconnect()
    })
  }

  yield* Effect.addFinalizer(
    Effect.fnUntraced(function* () {
      resources.isStopping = true
      yield* resources.draining.open
      yield* finishRequests(settings, resources)
      for (const exchange of running) exchange.disconnect()
      listeners.closeSockets()
    })
  )
  return {
    fetch: (request) => new Promise((respond) => serve(checked(request), respond)),
    fetchFrom: (address, request) =>
      new Promise((respond) => serve(checked(request), respond, address)),
    upgrade: (request, _, head) =>
      resources.draining.isOpen()
        ? reject(request.socket, closed)
        : listeners.upgrade(request, head)
  } satisfies GatewayHandler
})

const checked = (request: Request) => {
  if (request?.signal !== undefined && URL.canParse(request.url)) return request
  throw new TypeError(
    "the gateway's fetch takes a Request of the Fetch API; in Hono, that is c.req.raw"
  )
}
