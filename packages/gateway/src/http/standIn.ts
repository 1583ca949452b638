/**
 * Answers at a gateway's address while the node that the gateway needs still starts (OB15): `/health/live` passes,
 * and other requests get a 503 with the reason. It takes the address, certificate and base path from the options of
 * the gateway, which then takes its server over.
 *
 * A proxy that does not check readiness, such as nginx, would pass that 503 on to its visitor. It takes the next
 * gateway only at a closed port, or if a GET has no answer. So that is what its requests meet (OB19).
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import type * as http from "node:http"
import type { GatewayOptions } from "../GatewayOptions.ts"
import * as Deployment from "./deployment.ts"
import * as Dispatcher from "./dispatcher.ts"
import { eventsType, type Exchange } from "./exchange.ts"
import { hasProxyHeader } from "./origins.ts"
import { Problem } from "./problem.ts"
import { makeResources } from "./resources.ts"
import type { Route } from "./route.ts"
import * as Server from "./server.ts"
import { stopListening } from "./stop.ts"
import { makeAddressOf } from "./visitors.ts"

/** A quicker start keeps the port closed, at which any proxy takes the next gateway. No probe is that impatient. */
const opensAfter = "2 seconds"

let onOptions: ((options: GatewayOptions) => void) | undefined

/** `Gateway.layer` calls it. */
export const noteOptions = (options: GatewayOptions): void => onOptions?.(options)

/** Calls `makeLayer`, and also returns the options that it has given to its first `Gateway.layer`, if any. */
export const withOptionsOf = <A>(makeLayer: () => A) => {
  let options: GatewayOptions | undefined
  onOptions = (given) => (options ??= given)
  try {
    return { layer: makeLayer(), options }
  } finally {
    onOptions = undefined
  }
}

/**
 * Stands in until the scope closes, or an effect that the result wraps starts a gateway. `reason` is public.
 * Whatever keeps it from listening, the gateway will report.
 */
export const standIn = Effect.fnUntraced(function* (
  options: GatewayOptions,
  reason: Effect.Effect<string>
) {
  let offer: Offer | undefined
  /** Closed while the port is closing, since the gateway could not bind it yet. */
  const isSettled = Latch.makeUnsafe(true)
  const closePort = Effect.suspend(() => {
    const server = offer?.giveAway()
    if (server === undefined) return isSettled.await
    offer = undefined
    isSettled.closeUnsafe()
    return Effect.andThen(stopListening(server), isSettled.open)
  }).pipe(Effect.uninterruptible)
  const listening = listen(options, reason, (made) => (offer = made), closePort)
  const fiber = yield* Effect.andThen(listening, Effect.never).pipe(
    Effect.scoped,
    Effect.delay(opensAfter),
    Effect.ignoreCause,
    Effect.forkScoped
  )
  const close = Fiber.interrupt(fiber)
  const take = (settings: Deployment.Deployment) => {
    const server = offer && isSameServer(offer.settings, settings) ? offer.giveAway() : undefined
    offer = undefined
    return Effect.as(Effect.andThen(isSettled.await, close), server)
  }
  return <A, E, R>(startGateway: Effect.Effect<A, E, R>) =>
    Effect.ensuring(Effect.provideService(startGateway, Server.TakeServer, take), close)
})

interface Offer {
  readonly settings: Deployment.Deployment
  readonly giveAway: () => http.Server
}

const isSameServer = (a: Deployment.Deployment, b: Deployment.Deployment) =>
  a.address === b.address &&
  a.basePath === b.basePath &&
  a.tls === b.tls &&
  Duration.equals(a.keepAliveTimeout, b.keepAliveTimeout)

const listen = Effect.fnUntraced(function* (
  { basePath, errors, hosts, keepAliveTimeout, listen, origins, tls }: GatewayOptions,
  reason: Effect.Effect<string>,
  onOffer: (offer: Offer) => void,
  closePort: Effect.Effect<unknown>
) {
  const options = {
    basePath,
    errors,
    hosts,
    keepAliveTimeout,
    listen,
    origins,
    tls
  } as GatewayOptions
  const settings = yield* Deployment.make(options)
  const refuse = (exchange: Exchange) => {
    // An `EventSource` gives up at any status but 200.
    exchange.isEventSource = exchange.header("accept") === eventsType
    return Effect.flatMap(reason, (text) => Effect.fail(new Problem(503, text)))
  }
  const turnAway = (exchange: Exchange) => {
    if (!hasProxyHeader(exchange)) return refuse(exchange)
    const { method } = exchange.request
    if (method === "GET" || method === "HEAD") return Effect.sync(() => exchange.disconnect())
    // The proxy will not send it again, but its client may. The path stays as the client knows it.
    return Effect.andThen(closePort, exchange.sendEmpty({ location: exchange.search || "?" }, 307))
  }
  const routes = ["live", "ready", "writes", "rollout"].map((name): Route => ({
    method: "GET",
    path: `/health/${name}`,
    allowsAnyHost: true,
    isUnlimited: true,
    handle: name === "live" ? (exchange) => exchange.sendJson('{"status":"ok"}') : refuse
  }))
  const resources = makeResources(settings.limits)
  // Each response then closes its connection, so that the gateway counts all that stay.
  yield* resources.draining.open
  const dispatch = yield* Dispatcher.make(routes, turnAway, settings, yield* makeAddressOf(options))
  yield* Server.listen(settings, resources, dispatch, (giveAway) => onOffer({ settings, giveAway }))
})
