// @module-tag long
import { Sim } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { load, type ScheduleBug, replayOf } from "./scheduleSimulation/load.ts"

it.effect.each([1, 2, 3, 4])(
  "[WF111] [WF112] [WF116] schedules and debouncing keep their promises while nodes fail, seed %i",
  (seed) =>
    Effect.gen(function* () {
      const { coverage, report } = yield* (yield* load())(seed)
      if (report.violations.length > 0) assert.fail(Sim.describe(report, () => replayOf(seed)))
      assert.isAbove(coverage["occurrences"]!, 20)
    })
)

/** With what the check says, and a seed to try first. A change of the code may move it to another seed. */
const planted: Record<ScheduleBug, readonly [RegExp, number]> = {
  jobAfterAdvance: [/has lost the occurrence/, 9],
  occurrenceUnfenced: [/has doubled/, 1],
  upsertPassesDue: [/has lost the occurrence/, 1],
  repeatedHourLeftOut: [/hourly has lost/, 1],
  successorDropped: [/follows its last offer/, 1],
  deadlineIgnored: [/beyond maxWait/, 1],
  runningJobReplaced: [/overlap/, 1]
}

for (const [bug, [finding, from]] of Object.entries(planted))
  it.effect(`[SIM8] the simulation of schedules finds ${bug}`, () =>
    Effect.gen(function* () {
      const simulate = yield* load([bug as ScheduleBug])
      for (let seed = from; seed < from + 60; seed += 1) {
        const { report } = yield* simulate(seed)
        if (report.violations.some(({ detail }) => finding.test(detail))) return
      }
      assert.fail("no seed shows it")
    })
  )
