/**
 * Renders the metrics of this process, Distri's and the application's, in the text format of Prometheus.
 *
 * As in an OpenTelemetry collector, a name gets its unit as a suffix, and a counter's name also `_total`.
 * The package's index leaves this module out, because it loads Effect's HTTP modules.
 */
import * as Effect from "effect/Effect"
import * as Metric from "effect/Metric"
import * as PrometheusMetrics from "effect/observability/PrometheusMetrics"

/** The `Content-Type` of `text`. */
export const contentType = "text/plain; version=0.0.4; charset=utf-8"

/** The body of a response to `GET /metrics`. */
export const text: Effect.Effect<string> = Effect.withFiber((fiber) => {
  const metrics = fiber.getRef(Metric.MetricRegistry).values()
  const names = new Map(Array.from(metrics, (metric) => [metric.id, prometheusName(metric)]))
  const metricNameMapper = (id: string) => names.get(id) ?? id
  return Effect.succeed(PrometheusMetrics.formatUnsafe(fiber.context, { metricNameMapper }))
})

/** Keyed by OpenTelemetry's unit codes. */
const unitSuffixes = new Map([
  ["s", "_seconds"],
  ["By", "_bytes"]
])

const prometheusName = ({
  attributes,
  id,
  type
}: Metric.Metric.Metadata<unknown, unknown>): string => {
  const total = type === "Counter" || type === "Frequency" ? "_total" : ""
  const unit = unitSuffixes.get(attributes?.["unit"] ?? "") ?? ""
  const baseName = withoutSuffix(withoutSuffix(id.replaceAll(".", "_"), total), unit)
  return baseName + unit + total
}

const withoutSuffix = (name: string, suffix: string) =>
  name.endsWith(suffix) ? name.slice(0, name.length - suffix.length) : name
