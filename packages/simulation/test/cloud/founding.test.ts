/** Crashes the founder of an in-memory cloud during bootstrap. */
// @module-tag long
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type { Fault } from "../../src/program/Fault.ts"
import * as Sim from "../../src/Sim.ts"
import { cloudOptions } from "./cloud.ts"

describe("when the founder of an in-memory cloud crashes", () => {
  // At most of these times, the other nodes know the log's identity but have no copy of the log.
  it.effect.each([
    [1, [310, 330, 350, 370]],
    [2, [250]],
    [3, [250, 290, 330, 390, 450]]
  ] as const)("[LM19] bootstrap completes or starts again: seed %i, at %j ms", ([seed, times]) =>
    Effect.gen(function* () {
      const events: Array<string> = []
      for (const at of times) {
        const run = { seed, nodes: 3, seconds: 14, clients: 1, rounds: 3 }
        const { violations, lastEvents } = yield* Sim.run(
          cloudOptions({ ...run, faults: [dies(at)] })
        )
        assert.deepStrictEqual(violations, [], `at ${at} ms`)
        events.push(...lastEvents)
      }
      assert.isTrue(events.some((event) => event.includes("bootstrapped again")))
    })
  )

  it.effect("[LM19] repeatedly, bootstrap still completes", () =>
    Effect.gen(function* () {
      const faults = [300, 3_000, 6_000, 6_600, 12_000, 15_000].map(dies)
      for (const seed of [1, 2, 3, 4]) {
        const run = { seed, nodes: 3, seconds: 20, clients: 1, rounds: 3, faults }
        // The other nodes keep their state, so every acknowledged write survives.
        const { canLose: _, ...options } = cloudOptions(run)
        const { violations } = yield* Sim.run(options)
        assert.deepStrictEqual(violations, [], `seed ${seed}`)
      }
    })
  )
})

const dies = (at: number): Fault => ({
  kind: "crash",
  at,
  node: "n1",
  downMs: 1000,
  afterTasks: 0,
  isSilent: false,
  losesDisk: false
})
