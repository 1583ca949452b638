/** Benchmarks a large file on its way into MinIO, and out again. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { cpu, extraMetric, perSecond } from "../metrics.ts"

/** `roles`: the processes between the client and the bucket (`server.ts`). */
const through = (roles: string) => contenderUrl(import.meta.url, "transfer", { roles })

export const files: Benchmark = {
  name: "files",
  title: "A file of 1 GB, in a bucket",
  tasks: ["upload", "download"],
  loads: [1],
  warmUpRounds: 0,
  metrics: [perSecond("MB/s"), cpu, extraMetric("growthMb", "most growth of a process, MB")],
  contenders: [
    ["distri", through("both")],
    ["distri, gateway apart", through("node gateway")],
    ["S3 client behind node:http", through("proxy")],
    ["bare S3 client", through("")]
  ]
}
