/**
 * Drives a contender (a system under test) in a closed loop: each of `inFlight` workers starts an operation
 * when its last one ends.
 *
 * Promises and effects have a loop each, so that no contender pays for a conversion.
 */
import * as Effect from "effect/Effect"
import type { Load, Run, RunLoad } from "./Benchmark.ts"

export const loopPromise =
  (operation: () => Promise<unknown>) =>
  async (load: Load): Promise<Run> => {
    const stopwatch = startStopwatch(load)
    const worker = async () => {
      while (stopwatch.takeTurn()) {
        const callStartMs = performance.now()
        await operation()
        stopwatch.record(callStartMs)
      }
    }
    await Promise.all(Array.from({ length: load.inFlight }, worker))
    return stopwatch.finish()
  }

/**
 * For synchronous calls, so `inFlight` is ignored. The calls are timed in batches that grow to about 1 ms,
 * because reading the clock takes time too. The percentiles are those of the batch means.
 */
export const loopSync =
  (operation: () => unknown) =>
  async ({ durationMs }: Load): Promise<Run> => {
    const startMs = performance.now()
    const batchMeansMs: Array<number> = []
    let operations = 0
    let batchSize = 1
    while (performance.now() - startMs < durationMs) {
      const batchStartMs = performance.now()
      for (let index = 0; index < batchSize; index += 1) operation()
      const elapsedMs = performance.now() - batchStartMs
      operations += batchSize
      batchMeansMs.push(elapsedMs / batchSize)
      if (elapsedMs < 1) batchSize *= 2
    }
    return summarize(batchMeansMs, operations, startMs)
  }

export const loopEffect =
  <E>(operation: Effect.Effect<unknown, E>) =>
  (load: Load): Promise<Run> => {
    const stopwatch = startStopwatch(load)
    const worker = Effect.gen(function* () {
      while (stopwatch.takeTurn()) {
        const callStartMs = performance.now()
        yield* operation
        stopwatch.record(callStartMs)
      }
    })
    const workers = Effect.replicateEffect(worker, load.inFlight, {
      concurrency: "unbounded",
      discard: true
    })
    return Effect.runPromise(Effect.map(workers, () => stopwatch.finish()))
  }

/** A run that is one piece of `work`, which counts as so many operations. */
export const timeOnce = async (operations: number, work: () => Promise<unknown>): Promise<Run> => {
  const startMs = performance.now()
  await work()
  return { operations, seconds: (performance.now() - startMs) / 1000 }
}

/**
 * For a benchmark whose loads are sizes: each is run with `inFlight` operations at a time. `setUp` is called in the
 * first round of each size, the warm-up.
 */
export const bySize = (
  inFlight: number,
  setUp: (size: number) => RunLoad | Promise<RunLoad>
): RunLoad => {
  let current: { readonly size: number; readonly run: RunLoad } | undefined
  return async ({ inFlight: size, ...load }) => {
    if (current?.size !== size) current = { size, run: await setUp(size) }
    return current.run({ ...load, inFlight })
  }
}

const startStopwatch = ({ durationMs, operations = Infinity }: Load) => {
  let started = 0
  const startMs = performance.now()
  const latenciesMs: Array<number> = []
  return {
    takeTurn: () => started++ < operations && performance.now() - startMs < durationMs,
    record: (callStartMs: number) => void latenciesMs.push(performance.now() - callStartMs),
    finish: (): Run => summarize(latenciesMs, latenciesMs.length, startMs)
  }
}

export const summarize = (
  latenciesMs: ReadonlyArray<number>,
  operations: number,
  startMs: number
): Run => {
  const seconds = (performance.now() - startMs) / 1000
  const sorted = Float64Array.from(latenciesMs).toSorted()
  const percentileUs = (fraction: number) => sorted[Math.floor(fraction * sorted.length)]! * 1000
  return { operations, seconds, p50Us: percentileUs(0.5), p99Us: percentileUs(0.99) }
}
