/**
 * Measures how busy this Node.js process is, for placement and admission.
 *
 * The delay of the event loop is the 99th percentile of about the last five seconds. A histogram has
 * no memory of time, so two of them take turns: every half span the older one starts anew, and a
 * sample reads the one that has collected longer. They wake the process 100 times a second each, so a process
 * that does next to nothing has none: then nothing is late.
 *
 * **Gotchas**: Node.js records the time between two ticks of a timer, so an idle process would show
 * the timer's interval; it is taken off. A single long stall is one tick among hundreds and does not
 * show: the figure is for load that lasts.
 */
import { Load } from "@distri/core/rpc/Load"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Result from "effect/Result"
import * as fs from "node:fs"
import * as os from "node:os"
import * as perfHooks from "node:perf_hooks"
import * as Memory from "./internal/memory.ts"
import { cores } from "./internal/processLimits.ts"

const halfSpan = Duration.millis(2500)
const intervalMs = 10
const nanosPerMs = 1e6

const makeHistogram = Effect.acquireRelease(
  Effect.sync(() => {
    const histogram = perfHooks.monitorEventLoopDelay({ resolution: intervalMs })
    histogram.enable()
    return histogram
  }),
  (histogram) => Effect.sync(() => histogram.disable())
)

/** A process that worked for less of half a span is idle. */
const busyMinMs = 100

const textOf = (file: string) =>
  Result.getOrElse(
    Result.try(() => fs.readFileSync(file, "utf8")),
    () => ""
  )

const make = Effect.gen(function* () {
  const { memory, ratio } = yield* Memory.make()
  const { eventLoopUtilization } = perfHooks.performance
  let older = yield* makeHistogram
  let younger = yield* makeHistogram
  let since = eventLoopUtilization()
  const isBusy = () => eventLoopUtilization(eventLoopUtilization(), since).active >= busyMinMs

  yield* Effect.sync(() => {
    if (!isBusy()) for (const histogram of [older, younger]) histogram.disable()
    older.reset()
    ;[older, younger] = [younger, older]
    since = eventLoopUtilization()
  }).pipe(Effect.delay(halfSpan), Effect.forever, Effect.forkScoped)

  return Load.of({
    sample: Effect.sync(() => {
      if (isBusy()) for (const histogram of [older, younger]) histogram.enable()
      const tickMs = older.count === 0 ? 0 : older.percentile(99) / nanosPerMs
      return {
        eventLoopP99Ms: Math.max(0, tickMs - intervalMs),
        heapRatio: ratio()
      }
    }),
    cores: cores(os.availableParallelism(), textOf),
    memory
  })
})

/**
 * @category layers
 * @since 0.1.0
 */
export const layer: Layer.Layer<Load> = Layer.effect(Load, make)
