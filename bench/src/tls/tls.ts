/** Benchmarks the cost of TLS: the same programs with and without a cloud key. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { bulk } from "../bulk/bulk.ts"
import { request } from "../request/request.ts"

/** A fixed cloud key. `contenderProcess.ts` copies the option `key` to `DISTRI_KEY`, which turns TLS on. */
export const key = Buffer.alloc(32, 7).toString("base64")

export const tlsRequest: Benchmark = {
  ...request,
  name: "tls-request",
  title: "Request and response over mutual TLS, 100 bytes",
  contenders: [
    ["distri, TLS", contenderUrl(import.meta.url, "../request/distri", { key })],
    ["distri, TCP", contenderUrl(import.meta.url, "../request/distri")],
    ["raw JSON over TLS", contenderUrl(import.meta.url, "../request/rawJson", { key })]
  ]
}

export const tlsBulk: Benchmark = {
  ...bulk,
  name: "tls-bulk",
  title: "Echo of 1 MB over mutual TLS",
  contenders: [
    ["distri, TLS", contenderUrl(import.meta.url, "../bulk/distri", { key })],
    ["distri, TCP", contenderUrl(import.meta.url, "../bulk/distri")],
    ["whole bodies over TLS", contenderUrl(import.meta.url, "../bulk/wholeBodies", { key })],
    ["raw TLS", contenderUrl(import.meta.url, "../bulk/rawTcp", { key })]
  ]
}
