/** The gateway's HTTP server without its routes, for `@distri/dashboard`, `App` and `serve`. Not a stable API. */
import * as DecodeBudget from "@distri/core/rpc/codec/DecodeBudget"
import { Load } from "@distri/core/rpc/Load"
import * as Effect from "effect/Effect"
import type { GatewayOptions } from "./GatewayOptions.ts"
import * as Deployment from "./internal/http/deployment.ts"
import * as Dispatcher from "./internal/http/dispatcher.ts"
import type { Exchange } from "./internal/http/exchange.ts"
import { Problem } from "./internal/http/problem.ts"
import { makeResources } from "./internal/http/resources.ts"
import type { Route } from "./internal/http/route.ts"
import * as Server from "./internal/http/server.ts"
import { makeAddressOf } from "./internal/http/visitors.ts"

export { checkExposed } from "./internal/exposed.ts"
export { bytesType, event, eventsType, type Exchange } from "./internal/http/exchange.ts"
export { trustRule } from "./internal/http/ip.ts"
export { queryDecoder } from "./internal/http/parameters.ts"
export { badRequest, Problem } from "./internal/http/problem.ts"
export type { Route } from "./internal/http/route.ts"
export { standIn, withOptionsOf } from "./internal/http/standIn.ts"
export { TrustProxy } from "./internal/http/visitors.ts"
export { parseDate } from "@distri/core/rpc/codec/isoDates"

const notFound = ({ path }: Exchange) =>
  Effect.fail(new Problem(404, `there is nothing at ${path}`))

/** In a node's process, a request must not hold the memory that the node needs to decode it again. */
const withOwnBudget = <A, E, R>(serving: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.flatMap(Effect.serviceOption(Load), (load): Effect.Effect<A, E, R> =>
    load._tag === "None"
      ? serving
      : Effect.provideService(serving, DecodeBudget.OwnBudget, DecodeBudget.make(load.value))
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
