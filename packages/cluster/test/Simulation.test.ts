// @module-tag long
import { Sim } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { load, replayOf, type WorkflowBug } from "./simulation/load.ts"

const passes = Effect.fnUntraced(function* (seed: number) {
  const { coverage, report } = yield* (yield* load())(seed)
  if (report.violations.length > 0) assert.fail(Sim.describe(report, () => replayOf(seed)))
  assert.isAbove(coverage["runs completed"]!, 0)
})

it.effect("[WF60] runs end right while nodes fail", () => passes(3))
it.effect("[WF60] runs end right through a deploy", () => passes(5))
it.effect("[WF14] a worker that is cut off does not run its block again", () => passes(103))

/** With what the check says, and a seed to try first. A change of the code may move it to another seed. */
const planted: Record<WorkflowBug, readonly [RegExp, number]> = {
  claimFromLiveOwner: [/whose lease is live/, 4],
  claimWithoutJournal: [/runs again/, 4],
  claimOutlastsLease: [/no answer|does not end/, 9]
}

for (const [bug, [finding, from]] of Object.entries(planted))
  it.effect(`[SIM8] the simulation of workflows finds ${bug}`, () =>
    Effect.gen(function* () {
      const simulate = yield* load([bug as WorkflowBug])
      // Every fifth seed has the same kind of deploy.
      for (let seed = from; seed < from + 100; seed += 5) {
        const { report } = yield* simulate(seed)
        if (report.violations.some(({ detail }) => finding.test(detail))) return
      }
      assert.fail("no seed shows it")
    })
  )
