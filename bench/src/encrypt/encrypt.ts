/** Benchmarks the Encrypt service, one picture at a time, against plain sharp at PNG compression level 6. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { cpu, extraMetric } from "../metrics.ts"

export const encrypt: Benchmark = {
  name: "encrypt",
  title: "Encrypt a picture of 600 x 400",
  loads: [1],
  metrics: [
    { name: "ms", better: "less", compute: ({ p50Us }) => p50Us! / 1000 },
    { name: "CPU ms", better: "less", compute: (run) => cpu.compute(run) / 1000 },
    extraMetric("kB", "kB", "less")
  ],
  contenders: [
    ["distri", contenderUrl(import.meta.url, "distri")],
    ["stock sharp, level 6", contenderUrl(import.meta.url, "stockSharp")]
  ]
}
