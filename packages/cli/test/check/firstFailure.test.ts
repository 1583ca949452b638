import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as TestClock from "effect/testing/TestClock"
import { firstFailure } from "../../src/check/Check.ts"

/** Seed N takes `secondsOf[N]`. */
const search = Effect.fnUntraced(function* (workers: number, failing: ReadonlyArray<number>) {
  const secondsOf = [1, 5, 2, failing.length > 0 ? Infinity : 9, 1, 1]
  const ended: Array<number> = []
  const run = (seed: number) =>
    Effect.sync(() => (ended.push(seed), failing.includes(seed) ? seed : undefined)).pipe(
      Effect.delay(secondsOf[seed]! * 1000)
    )
  const all = Array.from({ length: workers }, () => Effect.succeed(run))
  const fiber = yield* Effect.forkChild(firstFailure(secondsOf.keys(), all))
  yield* TestClock.adjust("1 minute")
  assert.isDefined(fiber.pollUnsafe(), "still waits")
  return { failure: yield* Fiber.join(fiber), ended }
})

it.effect.each([1, 2, 3, 8])("[SIM27] %i workers give the earliest failure", (workers) =>
  Effect.gen(function* () {
    assert.strictEqual((yield* search(workers, [1, 2])).failure, 1)
    const { ended, failure } = yield* search(workers, [])
    assert.deepEqual([failure, ended.toSorted()], [undefined, [0, 1, 2, 3, 4, 5]])
  })
)

it.effect("gives up the seeds that run when the time is up, once one has ended", () =>
  Effect.gen(function* () {
    const ended: Array<number> = []
    const run = (seconds: number) =>
      Effect.delay(
        Effect.sync(() => void ended.push(seconds)),
        seconds * 1000
      )
    const workers = [Effect.succeed(run), Effect.succeed(run)]
    const fiber = yield* Effect.forkChild(
      firstFailure([50, 5].values(), workers, Effect.sleep(1000))
    )
    yield* TestClock.adjust("10 seconds")
    assert.isDefined(fiber.pollUnsafe(), "still waits")
    assert.deepEqual(ended, [5])
  })
)
