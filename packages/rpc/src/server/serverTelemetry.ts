/**
 * Records the span and the duration of each handler. `Stats` and the metric `rpc.server.call.duration` read
 * the same histograms, so a request is recorded once.
 */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Tracer from "effect/Tracer"
import type { Response } from "./Endpoint.ts"
import * as Instruments from "../wire/Instruments.ts"
import * as Histogram from "../base/pure/Histogram.ts"
import * as Tracing from "../wire/Tracing.ts"
import type { RequestHead } from "../wire/Wire.ts"

/** In `endSpan` and `record`, `response` is undefined if the request was cancelled. */
export interface ServerTelemetry {
  /** Starts a child of the caller's span, if the request is traced. */
  readonly startSpan: (head: RequestHead) => Tracer.Span | undefined
  readonly endSpan: (span: Tracer.Span, response: Response | undefined) => void
  readonly record: (
    service: string,
    startedMs: number,
    endedMs: number,
    response: Response | undefined
  ) => void
  /** The duration at `quantile` (0 to 1), in ms, over all requests that `Stats` counts as completed. */
  readonly percentile: (service: string, quantile: number) => number
  /** The latency of each service, over its requests that ended in the last 30 to 60 s with any outcome. */
  readonly recentLatencies: (nowMs: number) => ReadonlyArray<Latency>
  /** The requests that have ended in an error, other than by their caller's cancellation. */
  readonly errorCounts: () => ReadonlyArray<ErrorCount>
}

export interface ErrorCount {
  readonly service: string
  readonly type: string
  readonly count: number
}

export interface Latency {
  readonly name: string
  readonly p50Ms: number
  readonly p99Ms: number
}

/** The error types of requests that `Stats` does not count as completed. */
const incompleteErrorTypes = new Set<unknown>(["ServiceFailed", "DeadlineExceeded", "Cancelled"])

/**
 * Bounds the metric's cardinality for a service whose error schema allows any tag. Further error types share
 * one histogram, `Tracing.other`.
 */
const errorTypesMax = 32

/** `kindOf` says whether a service is a query or a mutation. */
export const make = Effect.fnUntraced(function* (
  node: string,
  services: Iterable<string>,
  kindOf: (service: string) => string | undefined = () => undefined
) {
  const context = yield* Effect.context<never>()
  const clock = yield* Clock.Clock
  const instruments = yield* Instruments.make(node)
  const hasTracer = Tracing.hasTracer(context)
  /** By service, then by error type, which is undefined for a success. */
  const durations = new Map(
    Array.from(services, (name) => [name, new Map<string | undefined, Histogram.Histogram>()])
  )
  const recentDurations = new Map<string, Histogram.Sliding>()

  const histogramOf = (service: string, errorType: string | undefined): Histogram.Histogram =>
    durations.get(service)!.get(errorType) ?? addHistogram(service, errorType)

  const addHistogram = (service: string, errorType: string | undefined) => {
    const byErrorType = durations.get(service)!
    const isExemptFromLimit = errorType === undefined || errorType === Tracing.other
    if (byErrorType.size >= errorTypesMax && !isExemptFromLimit)
      return histogramOf(service, Tracing.other)
    const histogram = Histogram.make()
    byErrorType.set(errorType, histogram)
    instruments.duration("rpc.server.call.duration", "Time in the handler.", () => histogram, {
      ...Tracing.rpcAttributes(service, errorType, kindOf(service)),
      unit: "s"
    })
    return histogram
  }

  /** Catches and logs an exception in the tracer, which would otherwise stop the node. The span is lost. */
  const callTracer = <A>(effect: Effect.Effect<A>) =>
    Effect.runSyncExitWith(context)(
      Effect.tapDefect(effect, (defect) => Effect.logError("the tracer failed", defect))
    )

  const telemetry: ServerTelemetry = {
    startSpan: ({ target: { service }, traceparent }) => {
      const parent = hasTracer && traceparent && Tracing.fromTraceparent(traceparent)
      if (!parent) return undefined
      const attributes = {
        ...Tracing.rpcAttributes(service, undefined, kindOf(service)),
        "distri.node": node
      }
      const exit = callTracer(Effect.makeSpan(service, { parent, kind: "server", attributes }))
      return Exit.isSuccess(exit) ? exit.value : undefined
    },
    endSpan: (span, response) =>
      void callTracer(
        Effect.sync(() => {
          const cause = causeOf(response)
          if (cause !== undefined) span.attribute("error.type", Tracing.errorTypeOf(cause))
          span.end(clock.currentTimeNanosUnsafe(), cause ? Exit.failCause(cause) : Exit.void)
        })
      ),
    record: (service, startedMs, endedMs, response) => {
      const ms = endedMs - startedMs
      const cause = causeOf(response)
      Histogram.record(histogramOf(service, cause && Tracing.errorTypeOf(cause)), ms)
      if (!recentDurations.has(service)) recentDurations.set(service, Histogram.makeSliding())
      const [currentWindow] = Histogram.slide(recentDurations.get(service)!, endedMs)
      Histogram.record(currentWindow, ms)
    },
    recentLatencies: (nowMs) => latenciesOf(recentDurations, nowMs),
    errorCounts: () => errorCountsOf(durations),
    percentile: (service, quantile) => {
      const completed = Array.from(durations.get(service)!).flatMap(([errorType, histogram]) =>
        incompleteErrorTypes.has(errorType) ? [] : histogram
      )
      return Histogram.percentile(completed, quantile)
    }
  }
  return telemetry
})

const errorCountsOf = (
  durations: ReadonlyMap<string, ReadonlyMap<string | undefined, Histogram.Histogram>>
) =>
  Array.from(durations).flatMap(([service, byErrorType]) =>
    Array.from(byErrorType).flatMap(([type, { total }]) =>
      type === undefined || type === "Cancelled" ? [] : { service, type, count: total }
    )
  )

/** Omits the services without recent requests, whose percentiles are 0. */
const latenciesOf = (recentDurations: ReadonlyMap<string, Histogram.Sliding>, nowMs: number) =>
  Array.from(recentDurations, ([name, sliding]): Latency => {
    const histograms = Histogram.slide(sliding, nowMs)
    return {
      name,
      p50Ms: Histogram.percentile(histograms, 0.5),
      p99Ms: Histogram.percentile(histograms, 0.99)
    }
  }).filter(({ p50Ms }) => p50Ms > 0)

const causeOf = (response: Response | undefined): Cause.Cause<unknown> | undefined => {
  if (response === undefined) return Cause.interrupt()
  if (response.outcome === "success") return undefined
  return Cause.fail(response.outcome === "refused" ? response.refusal : response.error)
}
