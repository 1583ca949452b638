/**
 * The clock and the random numbers of a query, whose result must follow from the data alone.
 *
 * No time passes while a query reads. So a timer beside a read, as in `Effect.timeout`, never fires, whether the read
 * ends at once or pauses, as a long one does, and each on an engine (FN26). Waiting for a timer is a defect.
 */
import type * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { DbRead } from "../DbRead.ts"
import type { Meter } from "../meter.ts"

/** Extends the context of each query when the node starts. Only `ImpureQueries.layer` changes a context. */
export const WatchQuery = Context.Reference<
  (context: Context.Context<never>, query: string) => Context.Context<never>
>("@distri/core/functions/WatchQuery", { defaultValue: () => (context) => context })

const noRandom = () => {
  throw new Error("a query cannot draw random numbers; pass a seed in the payload")
}

export const withoutRandom = { nextIntUnsafe: noRandom, nextDoubleUnsafe: noRandom }

const noTime = Effect.die(
  new Error(
    "a query cannot read the time or sleep, because it runs again only when the data changes; pass the time in the payload, or let documents expire. Effect.retry, Effect.repeat and Effect.withLogSpan read the time too: use a loop, or Effect.withSpan"
  )
)

/** Nobody sees the failure of some fibers, such as the delay of a `RequestResolver`. */
const loggedNoTime = Effect.tapCause(noTime, Effect.logError)

/** A run that has not read for so many ticks waits for its timer. Ticks, so that a paused process fails none. */
const idleTicks = 8
const tick = Duration.millis(100)

export const withoutTime = (clock: Clock.Clock): Clock.Clock => {
  const untilIdle = Effect.fnUntraced(function* (meter: Meter | undefined) {
    for (let ticks = 0; ticks < idleTicks;) {
      const before = meter?.progress
      yield* clock.sleep(tick)
      ticks = meter?.progress === before ? ticks + 1 : 0
    }
  })
  const sleep = Effect.withFiber((fiber) => {
    const meter = Context.getOrUndefined(fiber.context, DbRead)?.meter
    return fiber === meter?.fiber ? noTime : Effect.andThen(untilIdle(meter), loggedNoTime)
  })
  return {
    // Loggers and tracers use the unsafe methods.
    currentTimeMillisUnsafe: () => clock.currentTimeMillisUnsafe(),
    currentTimeNanosUnsafe: () => clock.currentTimeNanosUnsafe(),
    monotonicTimeNanosUnsafe: () => clock.monotonicTimeNanosUnsafe(),
    monotonicTimeNanos: clock.monotonicTimeNanos,
    currentTimeMillis: noTime,
    currentTimeNanos: noTime,
    sleep: () => sleep
  }
}
