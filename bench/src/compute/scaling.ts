/** Runs the contender `of` with one thread and with two, in alternating order. */
import { type Contender, contenderUrl, type Run } from "../Benchmark.ts"

const name = new URL(import.meta.url).searchParams.get("of")!
const contender: Contender = await import(contenderUrl(import.meta.url, name).href)

export const { serve, version } = contender

export const connect: Contender["connect"] = async (port) => {
  const run = await contender.connect(port)
  let round = 0
  return async (load) => {
    const runs: Record<number, Run> = {}
    for (const threads of round++ % 2 === 0 ? [1, 2] : [2, 1])
      runs[threads] = await run({ ...load, inFlight: threads })
    const rate = (threads: number) => runs[threads]!.operations / runs[threads]!.seconds
    return { ...runs[2]!, extraMetrics: { oneThread: rate(1), speedup: rate(2) / rate(1) } }
  }
}
