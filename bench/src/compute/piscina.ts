/** Piscina with a fixed number of threads, and otherwise its defaults. */
import { Piscina } from "piscina"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import { timeTasks } from "./tasks.ts"

export const version = () => `piscina ${Piscina.version}`

export const connect: Contender["connect"] = async () => {
  const filename = new URL("work.ts", import.meta.url).href
  const pools = [1, 2].map(
    (threads) => new Piscina({ filename, name: "work", minThreads: threads, maxThreads: threads })
  )
  return timeTasks(async ({ count, steps, threads }) => {
    let sum = 0
    const loop = loopPromise(async () => {
      const result: number = await pools[threads - 1]!.run(steps)
      sum += result
    })
    // Keeps the queue full.
    await loop({ inFlight: 64, operations: count, durationMs: Infinity })
    return sum
  })
}
