/** Benchmarks the echo of large byte arrays. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { clientAndServerCpu, cpu, p99 } from "../metrics.ts"

const makeEchoBenchmark = (name: string, megabytes: number): Benchmark => {
  const options = { megabytes: String(megabytes) }
  return {
    name,
    title: `Echo of ${megabytes} MB`,
    loads: [1, 8],
    warmUpOperations: 1000 / megabytes,
    metrics: [
      {
        name: "MB/s one way",
        better: "more",
        compute: ({ operations, seconds }) => (megabytes * operations) / seconds
      },
      p99,
      cpu,
      ...clientAndServerCpu,
      { name: "server MB", compute: ({ server }) => server.memoryBytes / 1e6 }
    ],
    contenders: [
      ["distri", contenderUrl(import.meta.url, "distri", options)],
      ["whole bodies over TCP", contenderUrl(import.meta.url, "wholeBodies", options)],
      ["raw TCP", contenderUrl(import.meta.url, "rawTcp", options)]
    ]
  }
}

export const bulk = makeEchoBenchmark("bulk", 1)
export const largestBulk = makeEchoBenchmark("bulk-16", 16)

/** Reads the body size from the URL of a contender's module. Default: 1 MB. */
export const bodyBytesOf = (moduleUrl: string) =>
  Number(new URL(moduleUrl).searchParams.get("megabytes") ?? 1) * 1e6
