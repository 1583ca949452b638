/** The timeout of a call, for code that makes it wait before the client has it. */
import * as Clock from "effect/Clock"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { millisOf } from "../base/millisOf.ts"
import { DeadlineExceeded } from "../request/RpcError.ts"

/** The milliseconds that a call with this option `timeout` may take. */
export const timeoutOf = (timeout: Duration.Input | undefined): number =>
  timeout === undefined ? 30_000 : Math.min(millisOf(timeout), 600_000)

export interface Countdown {
  /** In whole milliseconds. */
  readonly leftMs: () => number
  readonly notSent: () => DeadlineExceeded
  /** Limits a wait that comes before the call is sent. */
  readonly within: <A>(wait: Effect.Effect<A>) => Effect.Effect<A, DeadlineExceeded>
}

export const countdown = (service: string, timeout?: Duration.Input): Effect.Effect<Countdown> =>
  Effect.map(Clock.Clock, (clock) => {
    const [ms, startNanos] = [timeoutOf(timeout), clock.monotonicTimeNanosUnsafe()]
    const time: Countdown = {
      leftMs: () =>
        Math.max(0, Math.ceil(ms - Number(clock.monotonicTimeNanosUnsafe() - startNanos) / 1e6)),
      notSent: () => new DeadlineExceeded({ service, started: false }),
      within: (wait) =>
        Effect.timeoutOrElse(wait, { duration: time.leftMs(), orElse: time.notSent })
    }
    return time
  })
