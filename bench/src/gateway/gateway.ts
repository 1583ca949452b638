/** Benchmarks the HTTP gateway: a POST of about 100 bytes of JSON, which a service echoes. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { clientAndServerCpu, cpu, p50, p99, perSecond } from "../metrics.ts"

const benchmark = (location: "remote" | "local", title: string): Benchmark => ({
  name: `gateway-${location}`,
  title,
  loads: [1, 64],
  warmUpOperations: 50_000,
  metrics: [perSecond("requests/s"), p50, p99, cpu, ...clientAndServerCpu],
  contenders: [
    ["distri", contenderUrl(import.meta.url, "distri", { service: location })],
    ["node:http alone", contenderUrl(import.meta.url, "nodeHttp")],
    ["moleculer-web", contenderUrl(import.meta.url, "moleculerWeb", { service: location })]
  ]
})

export const gateway = [
  benchmark("remote", "HTTP gateway, with the service in another process"),
  benchmark("local", "HTTP gateway, with the service in the same process")
]
