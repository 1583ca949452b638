/** Records a span and a duration for each request, by OpenTelemetry's conventions. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Metric from "effect/Metric"
import { boundaries } from "@distri/rpc/wire/durationBuckets"
import * as Tracing from "@distri/rpc/wire/Tracing"
import type { Exchange } from "./http/exchange.ts"
import type { Route } from "./http/route.ts"

const durationHistogram = Metric.histogram("http.server.request.duration", {
  description: "Time from the head of an HTTP request to the end of its response.",
  attributes: { unit: "s" },
  boundaries
})

/** Taken from the route and not from the request, which bounds the cardinality of the metric. */
const attributesOf = (route: Route | undefined) => ({
  "http.request.method": route?.method ?? Tracing.other,
  "http.route": route?.path ?? Tracing.other
})

/** As in nginx, 499 stands for a client that disconnected before the response. */
const statusOf = ({ response }: Exchange) => (response.headersSent ? response.statusCode : 499)

/** Returns a middleware that times and traces a request. Its `route` is undefined if none matched. */
export const makeTelemetryMiddleware = Effect.gen(function* () {
  const context = yield* Effect.context<never>()
  const clock = yield* Clock.Clock
  const hasTracer = Tracing.hasTracer(context)
  const seriesCache = new Map<Route | undefined, Record<number, Metric.Histogram<number>>>()
  const seriesOf = (route: Route | undefined, status: number) => {
    if (!seriesCache.has(route)) seriesCache.set(route, {})
    return (seriesCache.get(route)![status] ??= Metric.withAttributes(durationHistogram, {
      ...attributesOf(route),
      "http.response.status_code": String(status)
    }))
  }
  return (exchange: Exchange, route: Route | undefined, serve: Effect.Effect<void>) => {
    const start = clock.monotonicTimeNanosUnsafe()
    // Scrapes and routes without `permissions`, such as health checks, would crowd out the other traces.
    const isTraced = hasTracer && route?.permissions !== undefined && route.path !== "/metrics"
    return Effect.onExitPrimitive(isTraced ? withServerSpan(exchange, route, serve) : serve, () => {
      const seconds = Number(clock.monotonicTimeNanosUnsafe() - start) / 1e9
      seriesOf(route, statusOf(exchange)).updateUnsafe(seconds, context)
      return undefined
    })
  }
})

const withServerSpan = (exchange: Exchange, route: Route, serve: Effect.Effect<void>) =>
  serve.pipe(
    Effect.onExit(() =>
      Effect.annotateCurrentSpan("http.response.status_code", statusOf(exchange))
    ),
    // A span gets the status "error" only from a failure, so a 5xx fails here and is ignored after the span.
    Effect.andThen(() =>
      statusOf(exchange) < 500 ? Effect.void : Effect.fail(`status ${statusOf(exchange)}`)
    ),
    Effect.withSpan(
      `${route.method} ${route.path}`,
      {
        kind: "server",
        parent: Tracing.fromTraceparent(exchange.header("traceparent") ?? ""),
        attributes: { ...attributesOf(route), "url.path": exchange.path }
      },
      { captureStackTrace: false }
    ),
    Effect.ignore
  )
