// @module-tag long
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { runImportBugs } from "../../harness/mutants/bugs.ts"
import { withBugs } from "../../harness/mutants/withBugs.ts"
import { run } from "./import/simulation.ts"

it.effect("[WF45] three nodes that lose power during the import execute each step once", () =>
  Effect.gen(function* () {
    let partial = 0
    for (const seed of [1, 2, 3]) {
      const { isDone, partialImports, report } = yield* run(seed)
      assert.deepEqual([report.violations, isDone], [[], true], `seed ${seed}`)
      partial += partialImports
    }
    assert.isAbove(partial, 0)
  })
)

for (const bug of Object.keys(runImportBugs) as Array<keyof typeof runImportBugs>)
  it.effect(`[SIM8] the simulation of the import finds ${bug}`, () =>
    Effect.gen(function* () {
      const broken = yield* Effect.promise(() =>
        withBugs([bug], () => import("./import/simulation.ts"))
      )
      const { report } = yield* broken.run(1)
      assert.match(report.violations[0]?.detail ?? "none", /AssertionError/)
    })
  )
