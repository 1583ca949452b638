import { assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { flow } from "effect/Function"
import * as Random from "effect/Random"
import * as TestClock from "effect/testing/TestClock"
import { makeWithin, type Within } from "../src/node/replica/sharedTimeout.ts"

it.effect.each([1, 2, 3])("waits end as with a timer each, also after the scope: seed %i", (seed) =>
  Effect.gen(function* () {
    const run = flow(runWaits, Random.withSeed(seed))
    const expected = yield* run((effect, duration, orElse) =>
      Effect.timeoutOrElse(effect, { duration, orElse })
    )
    assert.deepStrictEqual(yield* run(yield* makeWithin), expected)
    assert.deepStrictEqual(yield* run(yield* Effect.scoped(makeWithin)), expected)
  })
)

it.effect("waits share a timer, which does not outlast them and the scope", () =>
  Effect.gen(function* () {
    const timers = { set: 0, cleared: 0 }
    const sleep = () => {
      timers.set += 1
      return Effect.onInterrupt(Effect.never, () => Effect.sync(() => (timers.cleared += 1)))
    }
    const clock = { ...(yield* Clock.Clock), sleep }
    const within = yield* Effect.provideService(makeWithin, Clock.Clock, clock).pipe(
      Effect.tap((open) => Effect.repeat(waitBriefly(open), { times: 5 })),
      Effect.scoped
    )
    assert.deepStrictEqual(timers, { set: 1, cleared: 1 })
    yield* waitBriefly(within)
    assert.deepStrictEqual(timers, { set: 2, cleared: 2 })
  })
)

const waitBriefly = (within: Within) => within(Effect.yieldNow, 1000, () => Effect.void)

/** With different remainders, no two ends of one wait coincide. */
const drawMs = (rest: number) => Effect.map(Random.nextIntBetween(0, 9), (n) => 3 * n + rest)

/** Each wait ends, times out, or loses its caller. Returns what happened to each, and when. */
const runWaits = Effect.fnUntraced(function* (within: Within) {
  const beganMs = yield* Clock.currentTimeMillis
  const runWait = Effect.gen(function* () {
    const [startMs, timeoutMs, workMs, leaveMs] = yield* Effect.forEach([0, 0, 1, 2], drawMs)
    const events: Array<string> = []
    const note = (what: string) =>
      Effect.map(Clock.currentTimeMillis, (nowMs) => void events.push(`${what} ${nowMs - beganMs}`))
    const work = Effect.onInterrupt(Effect.sleep(workMs!), () => note("interrupted"))
    yield* Effect.sleep(startMs!)
    yield* within(work, timeoutMs!, () => note("timed out")).pipe(
      Effect.andThen(note("returned")),
      Effect.timeoutOption(leaveMs!)
    )
    return events
  })
  const all = yield* Effect.forkChild(Effect.replicateEffect(runWait, 20, { concurrency: 20 }))
  yield* TestClock.adjust(100)
  return yield* Fiber.join(all)
})
