/**
 * Registers observable metrics: Effect `Metric`s whose values are computed when an exporter reads them, so
 * that a request does not have to update them.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import * as Metric from "effect/Metric"
import { boundaries } from "./durationBuckets.ts"
import * as Histogram from "../base/pure/Histogram.ts"

/** Registers one series. Exporters take its unit from the attribute `unit`. */
type Register<A> = (
  name: string,
  description: string,
  read: () => A,
  attributes?: Metric.Metric.AttributeSet
) => void

interface MetricOptions {
  readonly description: string
  readonly attributes: Metric.Metric.AttributeSet
}

export interface Instruments {
  readonly counter: Register<number>
  readonly gauge: Register<number>
  /** A histogram that is read in milliseconds, and exported in seconds. */
  readonly duration: Register<Histogram.Histogram>
}

/** A simulation runs these at its end, which closes no scope. A series would keep its whole run in memory. */
export const Removals = Context.Reference<Set<() => void> | undefined>(
  "@distri/core/rpc/Removals",
  {
    defaultValue: () => undefined
  }
)

/** Every series gets the attribute `distri.node`, and is removed when the scope closes. */
export const make = Effect.fnUntraced(function* (node: string) {
  const context = yield* Effect.context<never>()
  const registrations: Array<Metric.Registration> = []
  const removeAll = () => registrations.splice(0).forEach((registration) => registration.remove())
  Context.get(context, Removals)?.add(removeAll)
  yield* Effect.addFinalizer(() => Effect.sync(removeAll))

  const makeRegister =
    <A, State>(
      makeMetric: (name: string, options: MetricOptions) => Metric.Metric<number, State>,
      toState: (value: A) => State
    ): Register<A> =>
    (name, description, read, attributes) => {
      const options = { description, attributes: { "distri.node": node, ...attributes } }
      const hooks = { get: () => toState(read()), update: constVoid, modify: constVoid }
      registrations.push(Metric.registerUnsafe(makeMetric(name, options), context, hooks))
    }

  const instruments: Instruments = {
    counter: makeRegister(
      (name, options) => Metric.counter(name, options),
      (count: number) => ({ count, incremental: true })
    ),
    gauge: makeRegister(
      (name, options) => Metric.gauge(name, options),
      (value: number) => ({ value })
    ),
    duration: makeRegister(
      (name, options) => Metric.histogram(name, { ...options, boundaries }),
      inSeconds
    )
  }
  return instruments
})

const inSeconds = (histogram: Histogram.Histogram): Metric.HistogramState => ({
  buckets: boundaries.map((seconds) => [seconds, Histogram.countUpTo(histogram, seconds * 1000)]),
  count: histogram.total,
  sum: histogram.sumMs / 1000,
  min: histogram.minMs / 1000,
  max: histogram.maxMs / 1000
})
