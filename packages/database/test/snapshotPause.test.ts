import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { compute, simulated } from "../../harness/simulated.ts"
import * as SnapshotPause from "../src/node/replica/snapshotPause.ts"
import { monotonicMs } from "@distri/rpc/base/monotonicMs"

const restAfter = Effect.fnUntraced(function* (stepMs, mayRestUntilMs = Infinity) {
  const clock = yield* Clock.Clock
  const startMs = clock.currentTimeMillisUnsafe()
  const elapsedMs = () => clock.currentTimeMillisUnsafe() - startMs
  const pause = yield* SnapshotPause.make(() => elapsedMs() < mayRestUntilMs)
  yield* TestClock.adjust(stepMs)
  const resting = yield* Effect.forkChild(Effect.map(pause, elapsedMs))
  yield* TestClock.adjust("1 second")
  return (yield* Fiber.join(resting)) - stepMs
})

it.effect("[LI15] a resting snapshot takes 10 % of the time, until something waits for it", () =>
  Effect.gen(function* () {
    assert.strictEqual(yield* restAfter(2), 18)
    assert.strictEqual(yield* restAfter(20), 180)
    assert.strictEqual(yield* restAfter(20, 50), 100)
    assert.strictEqual(yield* restAfter(10, 0), 0)
  })
)

simulated("[RL25] a snapshot with short steps gets about a third of a busy thread", () =>
  Effect.gen(function* () {
    const busy = Effect.andThen(compute(12), Effect.yieldNow)
    yield* Effect.forkChild(Effect.forever(busy, { disableYield: true }))
    const pause = yield* SnapshotPause.make(() => false)
    const startMs = yield* monotonicMs
    for (let step = 0; step < 100; step += 1) yield* Effect.andThen(compute(1), pause)
    assert.closeTo(100 / ((yield* monotonicMs) - startMs), 1 / 3, 0.08)
  })
)

simulated("[LI11] a snapshot gives the event loop two turns after a long step", () =>
  Effect.gen(function* () {
    let turns = 0
    const turn = Effect.andThen(
      Effect.yieldNow,
      Effect.sync(() => (turns += 1))
    )
    yield* Effect.forkChild(Effect.forever(turn, { disableYield: true }), {
      startImmediately: true
    })
    const pause = yield* SnapshotPause.make(() => false)
    const turnsAfter = Effect.fnUntraced(function* (stepMs) {
      yield* compute(stepMs)
      turns = 0
      yield* pause
      return turns
    })
    assert.deepStrictEqual([yield* turnsAfter(15), yield* turnsAfter(40)], [1, 2])
  })
)
