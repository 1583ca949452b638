/**
 * Measures the cost of telemetry on the echo service of `distri.ts`. The parameter `mode` of this module's
 * URL is one of:
 *
 * - `span`: calls have a parent span, but no tracer is installed.
 * - `tracer`: client and node also have a tracer, which builds spans and exports none.
 * - `timeCalls`: the client records the duration of each call as a metric.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Tracer from "effect/Tracer"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import * as CloudOfOne from "../cloudOfOne.ts"
import { Echo } from "./distri.ts"
import { messageOf } from "./Message.ts"

const mode = new URL(import.meta.url).searchParams.get("mode")
const tracer = Tracer.make({ span: (options) => new Tracer.NativeSpan(options) })
const parent = Tracer.externalSpan({ traceId: "1".repeat(32), spanId: "1".repeat(16) })

export const serve = () => {
  const Telemetry = mode === "tracer" ? Layer.succeed(Tracer.Tracer, tracer) : Layer.empty
  return CloudOfOne.serve(Echo, Layer.merge(Echo.toLayer(Effect.succeed), Telemetry))
}

export const connect: Contender["connect"] = async (port) => {
  const timeCalls = mode === "timeCalls"
  const client = await CloudOfOne.connect(port, timeCalls)
  const call = client.call(Echo, messageOf(import.meta.url).value)
  if (timeCalls) return loopEffect(call)
  const inSpan = Effect.withParentSpan(call, parent)
  return loopEffect(mode === "tracer" ? Effect.withTracer(inSpan, tracer) : inSpan)
}
