/**
 * Measures how busy this Node.js process is, for placement and for rejecting requests under overload.
 *
 * The event loop delay is the 99th percentile over about the last five seconds (the window). A histogram
 * cannot expire old values, so two of them overlap: every half window the older one is reset, and a sample
 * reads the one with more history. Each histogram wakes the process 100 times a second, so both are
 * disabled when the process is idle, and enabled again by the next sample that finds it busy.
 *
 * **Gotchas**: Node.js records the time between two timer ticks, so the timer's interval is subtracted. A
 * long stall is one tick, and shows for the whole window if there were few others. So `hasCaughtUp` tells a
 * past stall from a present load.
 */
import { Load } from "@distri/rpc/base/Load"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as perfHooks from "node:perf_hooks"
import * as Memory from "./process/memory.ts"
import { coresOfProcess } from "./process/processLimits.ts"
import * as ThreadTimes from "./process/threadTimes.ts"

const halfWindow = Duration.millis(2500)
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

/** The process counts as busy once its event loop has been active for this long since the last reset. */
const busyMinMs = 100

const idleWindowMinMs = 200

/** Returns a function that tells whether the event loop was mostly idle in the last window that has ended. */
const makeIdleCheck = () => {
  const { eventLoopUtilization } = perfHooks.performance
  let windowStart = eventLoopUtilization()
  let wasIdle = false
  return () => {
    const { active, idle } = eventLoopUtilization(windowStart)
    if (active + idle < idleWindowMinMs) return wasIdle
    windowStart = eventLoopUtilization()
    return (wasIdle = idle > active)
  }
}

const make = Effect.gen(function* () {
  const { memory, ratio: heapRatio } = yield* Memory.make()
  const { eventLoopUtilization } = perfHooks.performance
  let older = yield* makeHistogram
  let newer = yield* makeHistogram
  let utilizationAtReset = eventLoopUtilization()
  const isBusy = () => eventLoopUtilization(utilizationAtReset).active >= busyMinMs

  const rotateHistograms = Effect.sync(() => {
    if (!isBusy()) for (const histogram of [older, newer]) histogram.disable()
    older.reset()
    ;[older, newer] = [newer, older]
    utilizationAtReset = eventLoopUtilization()
  })
  yield* rotateHistograms.pipe(Effect.delay(halfWindow), Effect.forever, Effect.forkScoped)

  const hasCaughtUp = makeIdleCheck()

  return Load.of({
    sample: Effect.sync(() => {
      if (isBusy()) for (const histogram of [older, newer]) histogram.enable()
      const tickP99Ms = older.count === 0 ? 0 : older.percentile(99) / nanosPerMs
      return {
        eventLoopP99Ms: Math.max(0, tickP99Ms - intervalMs),
        hasCaughtUp: hasCaughtUp(),
        heapRatio: heapRatio()
      }
    }),
    cores: coresOfProcess(),
    memory,
    thread: yield* ThreadTimes.make
  })
})

/** @category layers */
export const layer: Layer.Layer<Load> = Layer.effect(Load, make)
