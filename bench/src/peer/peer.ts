/** Benchmarks the download of a 16 MiB resource from one peer to another. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { cpu } from "../metrics.ts"
import { key } from "../tls/tls.ts"

export const resourceBytes = 16 * 1024 * 1024

export const peer: Benchmark = {
  name: "peer",
  title: "A first view of 16 MiB",
  loads: [1],
  metrics: [
    {
      name: "MB/s",
      better: "more",
      compute: (run) => (run.operations * resourceBytes) / 1e6 / run.seconds
    },
    cpu
  ],
  // `key` turns TLS on. With `work`, the baseline also stores, hashes and decrypts the bytes, as a peer does.
  contenders: [
    ["distri, direct", contenderUrl(import.meta.url, "distri", { key, path: "direct" })],
    ["distri, relayed", contenderUrl(import.meta.url, "distri", { key, path: "relayed" })],
    [
      "relayed, no speed limit",
      contenderUrl(import.meta.url, "distri", { key, path: "relayed", unlimited: "" })
    ],
    ["raw TLS, same work", contenderUrl(import.meta.url, "rawTls", { key, work: "" })],
    ["raw TLS", contenderUrl(import.meta.url, "rawTls", { key })]
  ]
}
