/** Benchmarks small typed requests: the echo of an object of about 100 bytes of JSON. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { cpu, cpuByProcess, p50, p99, perSecond } from "../metrics.ts"

const metrics = [perSecond("requests/s"), p50, p99, cpu, ...cpuByProcess]
const warmUpOperations = 100_000

export const request: Benchmark = {
  name: "request",
  title: "Request and response, 100 bytes",
  loads: [1, 64, 256],
  warmUpOperations,
  metrics,
  contenders: [
    ["distri", contenderUrl(import.meta.url, "distri")],
    ["raw JSON over TCP", contenderUrl(import.meta.url, "rawJson")],
    ["Moleculer, TCP", contenderUrl(import.meta.url, "moleculer")],
    ["gRPC", contenderUrl(import.meta.url, "grpc")],
    ["NATS", contenderUrl(import.meta.url, "nats")],
    ["Effect RPC, TCP", contenderUrl(import.meta.url, "effectRpc")]
  ]
}

const observedUrl = (mode: string) => contenderUrl(import.meta.url, "observed", { mode })

export const tracedRequest: Benchmark = {
  name: "traced",
  title: "Request and response, with traces and metrics",
  loads: [64],
  warmUpOperations,
  metrics,
  contenders: [
    ["distri", contenderUrl(import.meta.url, "distri")],
    ["in a span, no tracer", observedUrl("span")],
    ["timeCalls", observedUrl("timeCalls")],
    ["every call traced", observedUrl("tracer")]
  ]
}

const hundredPeople = { message: "people" }

/** The cost of schema checks: Distri checks every field at both ends, the others check nothing. */
export const checkedRequest: Benchmark = {
  name: "checked",
  title: "Request and response, 100 objects whose fields Distri checks",
  loads: [1, 64],
  warmUpOperations,
  metrics,
  contenders: [
    ["distri", contenderUrl(import.meta.url, "distri", hundredPeople)],
    ["Moleculer, TCP", contenderUrl(import.meta.url, "moleculer", hundredPeople)],
    ["raw JSON over TCP", contenderUrl(import.meta.url, "rawJson", hundredPeople)]
  ]
}
