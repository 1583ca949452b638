import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"

/** For durations: unlike the wall clock, it never goes back. */
export const monotonicMsOf = (clock: Clock.Clock): number =>
  Number(clock.monotonicTimeNanosUnsafe()) / 1e6

export const monotonicMs: Effect.Effect<number> = Clock.clockWith((clock) =>
  Effect.succeed(monotonicMsOf(clock))
)
