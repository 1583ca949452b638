/** A machine's clock that a test can set. Its monotonic time and its timers stay those of `real`. */
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"

/** `shift` says by how much the clock is ahead from then on. */
export const shiftedClock = (real: Clock.Clock) => {
  let aheadMs = 0
  const millis = () => real.currentTimeMillisUnsafe() + aheadMs
  const nanos = () => real.currentTimeNanosUnsafe() + BigInt(aheadMs) * 1_000_000n
  const clock: Clock.Clock = {
    ...real,
    currentTimeMillisUnsafe: millis,
    currentTimeMillis: Effect.sync(millis),
    currentTimeNanosUnsafe: nanos,
    currentTimeNanos: Effect.sync(nanos)
  }
  return { clock, shift: (ms: number) => void (aheadMs = ms) }
}
