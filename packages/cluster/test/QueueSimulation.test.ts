// @module-tag long
import { Sim } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { load, type QueueBug, replayOf } from "./queueSimulation/load.ts"

it.effect.each([1, 2, 3, 4])(
  "[WF95] [WF96] [WF97] [WF99] limits, turns and pauses hold while nodes fail, seed %i",
  (seed) =>
    Effect.gen(function* () {
      const { coverage, report } = yield* (yield* load())(seed)
      if (report.violations.length > 0) assert.fail(Sim.describe(report, () => replayOf(seed)))
      assert.isAbove(coverage["attempts"]!, 20)
    })
)

/** With what the check says, and a seed to try first. A change of the code may move it to another seed. */
const planted: Record<QueueBug, readonly [RegExp, number]> = {
  slotsForEachPriority: [/the group .* and allows/, 4],
  startAfterWindow: [/started within/, 17],
  turnsForgotten: [/two turns/, 3]
}

for (const [bug, [finding, from]] of Object.entries(planted))
  it.effect(`[SIM8] the simulation of queues finds ${bug}`, () =>
    Effect.gen(function* () {
      const simulate = yield* load([bug as QueueBug])
      for (let seed = from; seed < from + 60; seed += 1) {
        const { report } = yield* simulate(seed)
        if (report.violations.some(({ detail }) => finding.test(detail))) return
      }
      assert.fail("no seed shows it")
    })
  )
