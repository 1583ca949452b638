/** Nodes in memory that stop in good order: what was acknowledged depends on how they do it. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type { Fault } from "../../src/sim/Fault.ts"
import * as Sim from "../../src/sim/Sim.ts"
import { cloudOptions } from "./cloud.ts"

const stops = (at: number, node: string): Fault => ({ kind: "restart", at, node, downMs: 1_000 })

/** What is wrong in the end where each message takes up to `extraMs` longer. */
const run = Effect.fnUntraced(function* (
  nodes: number,
  extraMs: number,
  stopping: ReadonlyArray<Fault>
) {
  const faults: ReadonlyArray<Fault> = [
    { kind: "storm", at: 8_000, forMs: 30_000, extraMs },
    ...stopping
  ]
  const cloud = { seed: extraMs + 1, nodes, seconds: 40, clients: 1, rounds: 40, faults }
  // A node that stops loses nothing.
  const { canLose: _, ...options } = cloudOptions(cloud)
  return (yield* Sim.run(options)).broken
})

describe("a node in memory that stops, however slow all is", { timeout: 60_000 }, () => {
  it.effect.each([300, 500])(
    "[LM24] as the only voter ends once its successor needs it no more: %i ms a message",
    (extraMs) =>
      Effect.gen(function* () {
        assert.deepStrictEqual(yield* run(2, extraMs, [stops(10_000, "n1")]), [])
      })
  )

  it.effect.each([
    [0, 300],
    [500, 2_500]
  ] as const)(
    "[LM24] as the only voter waits for one that is about to start again: %i ms a message, %i ms later",
    ([extraMs, laterMs]) =>
      Effect.gen(function* () {
        const both = [stops(10_000, "n2"), stops(10_000 + laterMs, "n1")]
        assert.deepStrictEqual(yield* run(2, extraMs, both), [])
      })
  )

  it.effect("[LM10] lets one lead that stays, where another one stops too", () =>
    Effect.gen(function* () {
      const both = [stops(10_000, "n1"), stops(10_050, "n2")]
      // Slower ones do not always get both out within the 8 s that a node has for it.
      assert.deepStrictEqual(yield* run(3, 300, both), [])
    })
  )
})
