/** Shows in metrics and traces why the handler of a mutation runs again, or not at all. */
import * as Effect from "effect/Effect"
import * as Metric from "effect/Metric"
import * as Tracing from "@distri/rpc/wire/Tracing"
import * as Outcomes from "./outcomes.ts"
import type { Call, ReplyOrRetry } from "./call.ts"

type Reason =
  | "conflict"
  | "refused"
  | "queued"
  | "stale"
  | "created"
  | "page"
  | "memory"
  | "loaded"
  | "traced"

const retries = Metric.counter("distri.mutation.retries", {
  description: "Runs of a mutation's handler that did not count, so that it ran again.",
  incremental: true
})
const replays = Metric.counter("distri.mutation.replays", {
  description: "Calls of a mutation that got the stored outcome of their idempotency key.",
  incremental: true
})

/** Asks for another round. With `keys`, that first waits for its turn. */
export const retry = (call: Call, reason: Reason, keys?: ReadonlyArray<string>): ReplyOrRetry =>
  Effect.sync(() => {
    record(call, retries, "distri.mutation.retry", { "distri.reason": reason })
    return { keys }
  })

export const replay = (call: Call, outcome: Outcomes.Outcome) => {
  const { _tag: name } = call.service
  if (outcome.kind === "sealed")
    call.node.host.warn("sealed", name, () => Outcomes.lacksSecret(name))
  record(call, replays, "distri.mutation.replay", {})
  return Outcomes.replay(call.service, outcome)
}

/** Counts an event, and adds it to the span of the request. */
const record = (
  { context, node, service }: Call,
  counter: Metric.Counter<number>,
  event: string,
  attributes: Record<string, string>
) => {
  const labels = { "rpc.method": service._tag, ...attributes }
  Metric.withAttributes(counter, labels).updateUnsafe(1, context)
  const span = Tracing.spanOf(context)
  if (span?._tag === "Span") span.event(event, node.clock.currentTimeNanosUnsafe(), attributes)
}
