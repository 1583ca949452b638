/** The gateway's HTTP server without its routes, for `@distri/dashboard`, `App` and `serve`. Not a stable API. */
import * as ServerBudget from "@distri/rpc/codec/values/ServerBudget"
import { Load } from "@distri/rpc/base/Load"
import * as Effect from "effect/Effect"
import type { GatewayOptions } from "./GatewayOptions.ts"
import * as Deployment from "./http/deployment.ts"
import * as Dispatcher from "./http/dispatcher.ts"
import type { Exchange } from "./http/exchange.ts"
import { Problem } from "./http/problem.ts"
import { makeResources } from "./http/resources.ts"
import type { Route } from "./http/route.ts"
import * as Server from "./http/server.ts"
import { makeAddressOf } from "./http/visitors.ts"

export { checkExposed } from "./exposed.ts"
export { bytesType, event, eventsType, type Exchange } from "./http/exchange.ts"
export { trustRule } from "./http/ip.ts"
export { queryDecoder } from "./http/parameters.ts"
export { badRequest, Problem } from "./http/problem.ts"
export type { Route } from "./http/route.ts"
export { standIn, withOptionsOf } from "./http/standIn.ts"
export { TrustProxy } from "./http/visitors.ts"
export { parseDate } from "@distri/rpc/codec/json/isoDates"

const notFound = ({ path }: Exchange) =>
  Effect.fail(new Problem(404, `there is nothing at ${path}`))

/** In a node's process, a request must not hold the memory that the node needs to decode it again. */
const withOwnBudget = <A, E, R>(serving: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.flatMap(Effect.serviceOption(Load), (load): Effect.Effect<A, E, R> =>
    load._tag === "None"
      ? serving
      : Effect.provideService(serving, ServerBudget.OwnBudget, ServerBudget.make(load.value))
  )

/**
 * Serves `routes` with the gateway's limits, authentication, and Host and Origin checks. Returns the URL.
 * With `proxyRefusal`, a forwarded request fails with that problem.
 */
export const serve = Effect.fnUntraced(function* (
  routes: ReadonlyArray<Route>,
  options: GatewayOptions,
  proxyRefusal?: Problem
) {
  const settings = { ...(yield* Deployment.make(options)), proxyRefusal }
  const dispatch = yield* Dispatcher.make(routes, notFound, settings, yield* makeAddressOf(options))
  return yield* Server.listen(settings, makeResources(settings.limits), dispatch)
}, withOwnBudget)
