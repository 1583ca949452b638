// @module-tag long
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Sim from "../../src/Sim.ts"
import { eventsOptions } from "./events.ts"

it.effect.each([1, 2])(
  "[EV1] [EV2] [EV3] consumers get every event in order, and write once, while nodes fail (seed %d)",
  Effect.fnUntraced(function* (seed) {
    const acknowledged: Array<string> = []
    const { violations } = yield* Sim.run(eventsOptions(seed, acknowledged))
    assert.deepStrictEqual(violations, [])
    assert.isAbove(acknowledged.length, 30)
  })
)
