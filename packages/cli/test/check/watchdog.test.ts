import { assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as TestClock from "effect/testing/TestClock"
import { RunProgress } from "../../src/check/RunProgress.ts"
import { awaitStall } from "../../src/check/Thread.ts"

it.effect.each([
  ["a loop on an idle machine stalls at the limit", 1, Infinity, 5000],
  ["a loop with a tenth of a CPU stalls ten times later", 0.1, Infinity, 50_000],
  ["a blocked thread stalls at the limit", 0, Infinity, 5000],
  ["a long run that makes progress never stalls", 1, 4000, undefined],
  ["the same run never stalls with a tenth of a CPU", 0.1, 40_000, undefined]
] as const)("[SIM28] %s", ([, cpuShare, stepMs, stallsAtMs]) =>
  Effect.gen(function* () {
    const clock = yield* Clock.Clock
    const probe = {
      progress: () => Math.floor(clock.currentTimeMillisUnsafe() / stepMs),
      cpuMs: () => Math.round(cpuShare * clock.currentTimeMillisUnsafe())
    }
    const watching = yield* awaitStall(probe, 5000).pipe(
      Effect.andThen(Clock.currentTimeMillis),
      Effect.timeoutOrElse({ duration: "2 minutes", orElse: () => Effect.undefined }),
      Effect.forkChild
    )
    yield* TestClock.adjust("2 minutes")
    assert.strictEqual(yield* Fiber.join(watching), stallsAtMs)
  })
)

it.effect(
  "[SIM28] the check's own analysis is progress, although simulated time stands still",
  () =>
    Effect.gen(function* () {
      const [clock, progress] = [yield* Clock.Clock, new RunProgress()]
      yield* Effect.sync(progress.countChecked).pipe(
        Effect.delay(1000),
        Effect.repeat({ times: 19 }),
        Effect.forkChild
      )
      const probe = { progress: progress.total, cpuMs: () => clock.currentTimeMillisUnsafe() }
      const watching = yield* awaitStall(probe, 5000).pipe(
        Effect.andThen(Clock.currentTimeMillis),
        Effect.forkChild
      )
      yield* TestClock.adjust("2 minutes")
      assert.closeTo(yield* Fiber.join(watching), 25_000, 500)
    })
)
