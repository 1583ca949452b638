/** Benchmarks the echo of large byte arrays. */
import { type Benchmark, moduleOf } from "../Benchmark.ts"
import { cpu, cpuByProcess, p99 } from "../metrics.ts"

const echo = (name: string, megabytes: number): Benchmark => {
  const options = { megabytes: String(megabytes) }
  return {
    name,
    title: `Echo of ${megabytes} MB`,
    inFlight: [1, 8],
    warmUpOperations: 1000 / megabytes,
    metrics: [
      {
        name: "MB/s one way",
        better: "more",
        of: ({ operations, seconds }) => (megabytes * operations) / seconds
      },
      p99,
      cpu,
      ...cpuByProcess.slice(0, 2),
      { name: "server MB", of: ({ server }) => server.memoryBytes / 1e6 }
    ],
    contenders: [
      ["distri", moduleOf(import.meta.url, "distri", options)],
      ["whole bodies over TCP", moduleOf(import.meta.url, "wholeBodies", options)],
      ["raw TCP", moduleOf(import.meta.url, "rawTcp", options)]
    ]
  }
}

export const bulk = echo("bulk", 1)
export const largestBulk = echo("bulk-16", 16)

/** Reads the body size from the URL of a contender's module. Default: 1 MB. */
export const bodyBytesOf = (module: string) =>
  Number(new URL(module).searchParams.get("megabytes") ?? 1) * 1e6
