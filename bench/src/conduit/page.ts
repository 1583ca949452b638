/** Measures what Distri and Effect add to the page of `examples/conduit`. */
import { fileURLToPath } from "node:url"
import type { Contender } from "../Benchmark.ts"
import { measureDownload } from "../download.ts"
import { exampleUrl } from "./example.ts"

export const connect: Contender["connect"] = async () => async () => {
  const { bytes } = await measureDownload(fileURLToPath(exampleUrl("page/index.html")))
  return { operations: 1, seconds: NaN, extraMetrics: { kB: bytes / 1000 } }
}
