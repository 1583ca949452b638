/** Measures a queue: callers offer jobs one by one, and the run lasts until the last outcome is stored. */
import { setTimeout } from "node:timers/promises"
import type { Load, Run } from "../Benchmark.ts"

export const offerAndDrain =
  (offerAll: (load: Load) => Promise<Run>, hasJobsLeft: () => Promise<boolean>) =>
  async (load: Load): Promise<Run> => {
    const startMs = performance.now()
    const run = await offerAll(load)
    while (await hasJobsLeft()) await setTimeout(10)
    return { ...run, seconds: (performance.now() - startMs) / 1000 }
  }
