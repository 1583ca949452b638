// @module-tag long
import { assert, it } from "@effect/vitest"
import { Sim } from "distri/simulation"
import { Effect } from "effect"
import { Observations } from "./simulation/Observations.ts"
import { options } from "./simulation/options.ts"

it.effect.each([1, 2])(
  "[FN1] [FN7] posts once, and keeps every live result right, while nodes fail (seed %d)",
  Effect.fnUntraced(function* (seed) {
    const seen = new Observations()
    const { violations } = yield* Sim.run(options(seed, seen))
    assert.deepStrictEqual(violations, [])
    assert.isAbove(seen.posts.size, 20)
    assert.isAbove(seen.comparisons, 200)
  })
)
