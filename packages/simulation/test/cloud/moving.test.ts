/** Nodes that come back at other addresses, while clients write. */
// @module-tag long
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type { Move } from "../../src/program/Fault.ts"
import * as Sim from "../../src/Sim.ts"
import { type CloudRun, cloudOptions } from "./cloud.ts"

const move = (
  at: number,
  by: number,
  nodes: Move["nodes"] = ["n1", "n2", "n3"],
  isKilled = true
): Move => ({ kind: "move", at, nodes, by, downMs: 200, isKilled })

/** Initially the nodes have the first three of six addresses. */
const moves: ReadonlyArray<readonly [how: string, hasDisk: boolean, faults: CloudRun["faults"]]> = [
  ["all at once", true, [move(8_000, 3), move(16_000, 3)]],
  // All nodes but one move to another node's former address.
  ["swapped among them", true, [move(8_000, 1), move(16_000, 5)]],
  [
    "one after the other",
    true,
    [
      move(8_000, 3, ["n1"], false),
      move(12_000, 3, ["n2"], false),
      move(16_000, 3, ["n3"]),
      move(20_000, 3, ["n1"], false)
    ]
  ],
  ["in memory", false, [move(8_000, 3, ["n1"], false), move(16_000, 4, ["n2"])]]
]

describe("nodes that come back at other addresses", () => {
  it.effect.each(moves)("[SE12] keep their identity and their data: %s", ([, hasDisk, faults]) =>
    Effect.gen(function* () {
      const run = {
        seed: 3,
        nodes: 3,
        seconds: 26,
        livenessPhase: 8_000,
        clients: 2,
        hasDisk,
        faults
      }
      const { violations, history } = yield* Sim.run(cloudOptions(run))
      assert.deepStrictEqual(violations, [])
      // Only 60 operations complete before the first move.
      assert.isAbove(history.filter(({ outcome }) => outcome !== undefined).length, 200)
    })
  )
})
