/**
 * Creates the spans of calls, and converts a span to and from the W3C `traceparent` in a request's head.
 * Attributes follow OpenTelemetry's conventions for RPC.
 *
 * Distri continues traces and never starts one: work is traced only if it has a parent span and a tracer is
 * installed. Effect's default, `nativeTracer`, does not count, because it exports nothing (OB2).
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Predicate from "effect/Predicate"
import * as Stream from "effect/Stream"
import * as Tracer from "effect/Tracer"

export const hasTracer = (context: Context.Context<never>): boolean =>
  Context.get(context, Tracer.Tracer) !== Tracer.nativeTracer

/** The current span, if a tracer is installed. */
export const spanOf = (context: Context.Context<never>): Tracer.AnySpan | undefined => {
  const span = Context.getOrUndefined(context, Tracer.ParentSpan)
  return span !== undefined && hasTracer(context) ? span : undefined
}

export const withoutSpan = <R>(context: Context.Context<R>) =>
  Context.omit(Tracer.ParentSpan)(context) as Context.Context<R>

/** Builds a layer outside the current span. Otherwise its background work would extend that trace forever. */
export const detach = <A, E, R>(layer: Layer.Layer<A, E, R>): Layer.Layer<A, E, R> =>
  Layer.fromBuild((memoMap, scope) =>
    Effect.updateContext(Layer.buildWithMemoMap(layer, memoMap, scope), withoutSpan<R>)
  )

const traceparentPattern = /^00-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-([\da-f]{2})$/

/** Returns `undefined` if the span has no valid ids, as under `Effect.withTracerEnabled(false)`. */
export const toTraceparent = (span: Tracer.AnySpan | undefined): string | undefined => {
  if (span === undefined) return undefined
  // A trace that began in Zipkin may have a 64-bit id.
  const text = `00-${span.traceId.padStart(32, "0")}-${span.spanId}-${span.sampled ? "01" : "00"}`
  return traceparentPattern.test(text) ? text : undefined
}

/** Returns `undefined` if the text is not a valid `traceparent`. */
export const fromTraceparent = (text: string): Tracer.ExternalSpan | undefined => {
  const [, traceId, spanId, flags] = traceparentPattern.exec(text) ?? []
  if (traceId === undefined) return undefined
  return Tracer.externalSpan({ traceId, spanId: spanId!, sampled: (parseInt(flags!, 16) & 1) > 0 })
}

/** OpenTelemetry's value for an attribute that is unknown, or whose cardinality would be too high. */
export const other = "_OTHER"

/** The attribute `error.type`: "Cancelled" for an interruption, else the error's tag, else `other`. */
export const errorTypeOf = (cause: Cause.Cause<unknown>): string => {
  if (Cause.hasInterruptsOnly(cause)) return "Cancelled"
  const error = Cause.squash(cause)
  return Predicate.hasProperty(error, "_tag") && Predicate.isString(error._tag) ? error._tag : other
}

/** The attributes that the spans and metrics of a call share. */
export const rpcAttributes = (service: string, errorType?: string, kind?: string) => ({
  "rpc.system.name": "distri",
  "rpc.method": service,
  ...(kind !== undefined && { "distri.kind": kind }),
  ...(errorType !== undefined && { "error.type": errorType })
})

const annotateError = (cause: Cause.Cause<unknown>) =>
  Effect.annotateCurrentSpan("error.type", errorTypeOf(cause))

/** If the fiber is traced, runs `effect` in a child span. `makeOptions` is called only then. */
export const withChildSpan = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  makeOptions: () => Tracer.SpanOptions & { readonly name: string }
): Effect.Effect<A, E, R> =>
  Effect.withFiber(({ context }) => {
    if (spanOf(context) === undefined) return effect
    const options = { ...makeOptions(), captureStackTrace: false }
    return Effect.withSpan(Effect.onError(effect, annotateError), options.name, options)
  })

const clientSpanOptions = (name: string) =>
  ({ name, kind: "client", attributes: rpcAttributes(name), captureStackTrace: false }) as const

/** If the fiber is traced, runs a call of `service` in a client span. */
export const withCallSpan = <A, E, R>(call: Effect.Effect<A, E, R>, service: string) =>
  withChildSpan(call, () => clientSpanOptions(service))

/** Like `withCallSpan`. The span ends with the stream. */
export const withStreamSpan = <A, E, R>(
  items: Stream.Stream<A, E, R>,
  service: string
): Effect.Effect<Stream.Stream<A, E, R>> =>
  Effect.map(Effect.context<never>(), (context) =>
    spanOf(context) === undefined
      ? items
      : Stream.withSpan(Stream.tapCause(items, annotateError), service, clientSpanOptions(service))
  )
