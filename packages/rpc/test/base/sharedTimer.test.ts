import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as TestClock from "effect/testing/TestClock"
import { coarseRepeat, coarseSleep, coarseSleepUntil } from "../../src/base/sharedTimer.ts"

/** Waits until `due.ms` is reached, and counts how often that was asked. */
const wait = (due: { ms: number; asked: number }) =>
  Effect.forkChild(
    coarseSleepUntil(() => {
      due.asked++
      return due.ms
    }),
    { startImmediately: true }
  )

it.effect("wakes each one half a second late at most, and asks nobody who has gone", () =>
  Effect.gen(function* () {
    const [soon, late, gone] = [400, 1600, 1].map((ms) => ({ ms, asked: 0 }))
    const [first, second, third] = [yield* wait(soon!), yield* wait(late!), yield* wait(gone!)]
    yield* Fiber.interrupt(third)
    yield* TestClock.adjust("500 millis")
    yield* Fiber.join(first)
    yield* TestClock.adjust("1 second")
    assert.isUndefined(second.pollUnsafe())
    yield* TestClock.adjust("500 millis")
    yield* Fiber.join(second)
    assert.deepStrictEqual([soon!.asked, late!.asked, gone!.asked], [1, 2, 0])
    // Who comes when all have gone starts it anew.
    const again = yield* wait(soon!)
    yield* TestClock.adjust("1 second")
    yield* Fiber.join(again)
  })
)

it.effect("asks again when it was due, and every 2.5 s at least", () =>
  Effect.gen(function* () {
    const [moving, never] = [1000, Infinity].map((ms) => ({ ms, asked: 0 }))
    const [first, second] = [yield* wait(moving!), yield* wait(never!)]
    yield* TestClock.adjust("900 millis")
    moving!.ms = 4000
    yield* TestClock.adjust("3 seconds")
    assert.isUndefined(first.pollUnsafe())
    never!.ms = 6000
    yield* TestClock.adjust("100 millis")
    yield* Fiber.join(first)
    yield* TestClock.adjust("1900 millis")
    assert.isUndefined(second.pollUnsafe())
    yield* TestClock.adjust("100 millis")
    yield* Fiber.join(second)
    assert.deepStrictEqual([moving!.asked, never!.asked], [4, 4])
  })
)

it.effect("a pause lasts as long as it should, or half a second more", () =>
  Effect.gen(function* () {
    const other = yield* wait({ ms: Infinity, asked: 0 })
    yield* TestClock.adjust("400 millis")
    const pausing = yield* Effect.forkChild(coarseSleep(700), { startImmediately: true })
    yield* TestClock.adjust("1 second")
    assert.isUndefined(pausing.pollUnsafe())
    yield* TestClock.adjust("100 millis")
    yield* Fiber.join(pausing)
    yield* Fiber.interrupt(other)
  })
)

it.effect("repeats an action until it returns false, or the fiber is interrupted", () =>
  Effect.gen(function* () {
    const calls = [0, 0]
    const repeat = (at: number) =>
      Effect.forkChild(
        coarseRepeat(1000, () => ++calls[at]! < 3),
        { startImmediately: true }
      )
    const [ending, interrupted] = [yield* repeat(0), yield* repeat(1)]
    yield* TestClock.adjust("2 seconds")
    assert.deepEqual([...calls, ending.pollUnsafe()], [2, 2, undefined])
    yield* Fiber.interrupt(interrupted)
    yield* TestClock.adjust("5 seconds")
    yield* Fiber.join(ending)
    assert.deepEqual(calls, [3, 2])
  })
)
