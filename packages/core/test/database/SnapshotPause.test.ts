import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { compute, simulated } from "../../../harness/simulated.ts"
import * as SnapshotPause from "../../src/database/node/internal/snapshotPause.ts"
import { monotonicMs } from "../../src/monotonicMs.ts"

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
