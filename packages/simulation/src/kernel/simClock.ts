/** The clock of one process: the wall clock of its machine, and monotonic time that never jumps. */
import type * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type { SimProcess } from "./SimProcess.ts"

/**
 * The wall-clock time at which a run starts: 2026-01-01. A date in 1970 therefore shows that a program
 * mistook monotonic time or a duration for a date.
 */
export const epochMs = 1_767_225_600_000

/**
 * Makes a converter to nanoseconds that caches its last result: time is read far more often than it changes.
 */
const makeNanosConverter = () => {
  let lastMs = 0
  let lastNanos = 0n
  return (ms: number): bigint => {
    if (ms === lastMs) return lastNanos
    lastMs = ms
    lastNanos = BigInt(Math.round(ms * 1_000)) * 1_000n
    return lastNanos
  }
}

export const simClock = (process: SimProcess): Clock.Clock => {
  const { kernel } = process
  const exactWallMs = () => epochMs + kernel.nowMs + process.wallOffsetMs
  const wallMs = () => Math.floor(exactWallMs())
  const wallToNanos = makeNanosConverter()
  const monotonicToNanos = makeNanosConverter()
  const wallNanos = () => wallToNanos(exactWallMs())
  const monotonicNanos = () => monotonicToNanos(kernel.nowMs)
  return {
    currentTimeMillisUnsafe: wallMs,
    currentTimeNanosUnsafe: wallNanos,
    monotonicTimeNanosUnsafe: monotonicNanos,
    currentTimeMillis: Effect.sync(wallMs),
    currentTimeNanos: Effect.sync(wallNanos),
    monotonicTimeNanos: Effect.sync(monotonicNanos),
    sleep: (duration) => {
      const ms = Duration.toMillis(duration)
      if (ms === Infinity) return Effect.never
      return Effect.callback<void>((resume) => {
        // Every sleep advances time. Otherwise a loop that sleeps for a remaining time of 0 would never end.
        // A positive delay lasts at least 1 ms, as with `setTimeout` in Node.js.
        const delayMs = ms <= 0 ? 0.001 : Math.max(1, ms)
        const timer = kernel.setTimer(process, delayMs, () => resume(Effect.void))
        return Effect.sync(() => kernel.cancel(timer))
      })
    }
  }
}
