/** Benchmarks the download of a 16 MiB resource from one peer to another. */
import { type Benchmark, moduleOf } from "../Benchmark.ts"
import { cpu } from "../metrics.ts"
import { key } from "../tls/tls.ts"

export const resourceBytes = 16 * 1024 * 1024

export const peer: Benchmark = {
  name: "peer",
  title: "A first view of 16 MiB",
  inFlight: [1],
  metrics: [
    {
      name: "MB/s",
      better: "more",
      of: (run) => (run.operations * resourceBytes) / 1e6 / run.seconds
    },
    cpu
  ],
  contenders: [
    ["distri, direct", moduleOf(import.meta.url, "distri", { key, path: "direct" })],
    ["distri, relayed", moduleOf(import.meta.url, "distri", { key, path: "relayed" })],
    [
      "relayed, no speed limit",
      moduleOf(import.meta.url, "distri", { key, path: "relayed", unlimited: "" })
    ],
    ["raw TLS, same work", moduleOf(import.meta.url, "rawTls", { key, work: "" })],
    ["raw TLS", moduleOf(import.meta.url, "rawTls", { key })]
  ]
}
