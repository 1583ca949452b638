/** Records the spans and metrics of a client's calls. All clients of a process add to the same series. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Metric from "effect/Metric"
import * as Tracer from "effect/Tracer"
import { boundaries as durationBuckets } from "../wire/durationBuckets.ts"
import * as Tracing from "../wire/Tracing.ts"
import type { CallError } from "./CallError.ts"

const failedAttempts = Metric.counter("distri.client.failed_attempts", {
  description: "Attempts that found no node, lost their node, or were told to try another.",
  incremental: true
})

/** Counts a failed attempt, and adds an event to the span of its call. */
export const recordFailedAttempt = (
  context: Context.Context<never>,
  node: string | undefined,
  { _tag }: CallError
): void => {
  const attributes = { "error.type": _tag }
  Metric.withAttributes(failedAttempts, attributes).updateUnsafe(1, context)
  const span = Tracing.spanOf(context)
  if (span?._tag !== "Span") return
  const now = Context.get(context, Clock.Clock).currentTimeNanosUnsafe()
  span.event("distri.attempt.failed", now, { ...attributes, ...(node && { "distri.node": node }) })
}

const callDuration = Metric.histogram("rpc.client.call.duration", {
  description: "Time from a call to its result, including retries.",
  attributes: { unit: "s" },
  boundaries: durationBuckets
})

/**
 * Records the duration of `call`. `serviceLabel` is evaluated after the call, when the client knows which
 * services exist.
 */
export const recordDuration = <A, E>(call: Effect.Effect<A, E>, serviceLabel: () => string) =>
  Effect.clockWith((clock) => {
    const start = clock.monotonicTimeNanosUnsafe()
    return Effect.onExit(call, (exit) => {
      const errorType = Exit.isFailure(exit) ? Tracing.errorTypeOf(exit.cause) : undefined
      return Metric.update(
        Metric.withAttributes(callDuration, Tracing.rpcAttributes(serviceLabel(), errorType)),
        Number(clock.monotonicTimeNanosUnsafe() - start) / 1e9
      )
    })
  })

/** The tracing context of a database operation that waits to be sent in a batch. */
export interface OperationTrace {
  readonly span: Tracer.AnySpan
  readonly tracer: Tracer.Tracer
}

export const traceOf = (context: Context.Context<never>): OperationTrace | undefined => {
  const span = Tracing.spanOf(context)
  return span && { span, tracer: Context.get(context, Tracer.Tracer) }
}

/**
 * Traces the request that carries a batch. A span has one parent, so the request is a child of the first
 * sampled operation. The request links to the other sampled operations, and those link to the first (OB5).
 */
export const traceBatch = <A, E>(
  request: Effect.Effect<A, E>,
  operations: ReadonlyArray<{ readonly trace: OperationTrace | undefined }>
): Effect.Effect<A, E> => {
  const first = operations.find(({ trace }) => trace?.span.sampled)?.trace
  if (first === undefined) return request
  const otherSpans = operations.flatMap(({ trace }) =>
    trace !== first && trace?.span.sampled ? trace.span : []
  )
  for (const span of otherSpans)
    if (span._tag === "Span") span.addLinks([{ span: first.span, attributes: {} }])
  return request.pipe(
    Effect.linkSpans(otherSpans),
    Effect.provideService(Tracer.ParentSpan, first.span),
    Effect.withTracer(first.tracer)
  )
}
