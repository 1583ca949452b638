/** Sizes the tasks, and checks their results. */
import type { RunLoad } from "../Benchmark.ts"
import { timeOnce } from "../closedLoop.ts"
import { work } from "./work.ts"

const calibrate = () => {
  const steps = 200_000
  const samplesMs = Array.from({ length: 501 }, () => {
    const startMs = performance.now()
    if (work(steps) === 0) throw new Error("xorshift never reaches 0")
    return performance.now() - startMs
  })
  return Math.round(steps / samplesMs.toSorted((a, b) => a - b)[250]!)
}

/** The harness imports a contender before it starts its processes, so all of them inherit one calibration. */
export const stepsPerMs = Number((process.env["BENCH_STEPS_PER_MS"] ??= String(calibrate())))

export const version = () => `BENCH_STEPS_PER_MS=${stepsPerMs}`

export interface Tasks {
  readonly threads: number
  readonly count: number
  readonly steps: number
}

/** `run` resolves with the sum of the results. The tasks divide evenly among the threads. */
export const timeTasks = (run: (tasks: Tasks) => Promise<number>): RunLoad => {
  const results: Record<number, number> = {}
  return ({ durationMs, inFlight: threads, task }) => {
    const taskMs = parseInt(task!)
    const steps = taskMs * stepsPerMs
    const count = threads * Math.ceil(durationMs / taskMs)
    const expected = count * (results[steps] ??= work(steps))
    return timeOnce(count, async () => {
      const sum = await run({ threads, count, steps })
      if (sum !== expected) throw new Error(`the results add up to ${sum}, not ${expected}`)
    })
  }
}
