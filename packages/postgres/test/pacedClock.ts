/**
 * A clock for tests that count batches on a real server. Batches end by time, so they shrink on a slow machine.
 *
 * During `paced`, monotonic time advances by 1 ms per round trip to the server. Neither a computation nor a stalled
 * server can then end a batch. Long timers stay real, because the server expires leases by its own clock.
 */
import * as PgConnection from "@effect/sql-pg/PgConnection"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Redacted from "effect/Redacted"

/** The longest time limit of a batch. */
const pacedTimerMaxMs = 100
const nanosPerMs = 1_000_000n

export const makePacedClock = Effect.fnUntraced(function* (url: string) {
  const real = yield* Clock.Clock
  const ticked = Latch.makeUnsafe()
  let pacedNanos: bigint | undefined
  const nanos = () => pacedNanos ?? real.monotonicTimeNanosUnsafe()

  const sleep = Effect.fnUntraced(function* (duration: Duration.Duration) {
    const ms = Duration.toMillis(duration)
    const startNanos = nanos()
    yield* real.sleep(duration)
    if (ms > pacedTimerMaxMs) return
    const isDue = () => pacedNanos === undefined || Number(pacedNanos - startNanos) >= ms * 1e6
    while (!isDue()) yield* ticked.await
  })
  const clock: Clock.Clock = Object.assign(Object.create(real), {
    monotonicTimeNanosUnsafe: nanos,
    monotonicTimeNanos: Effect.sync(nanos),
    sleep
  })

  const keepTicking = Effect.gen(function* () {
    const connection = yield* PgConnection.make({ url: Redacted.make(url) })
    while (true) {
      yield* connection.query("select")
      // Keeps the paced time behind the real time, so that it never steps back.
      yield* Effect.sleep(2)
      pacedNanos! += nanosPerMs
      yield* ticked.release
    }
  }).pipe(Effect.scoped, Effect.orDie, Effect.andThen(Effect.never))

  const paced = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
    Effect.acquireUseRelease(
      Effect.sync(() => (pacedNanos = nanos())),
      () => Effect.raceFirst(effect, keepTicking),
      () =>
        Effect.andThen(
          Effect.sync(() => (pacedNanos = undefined)),
          ticked.release
        )
    )
  return { clock, paced }
})
