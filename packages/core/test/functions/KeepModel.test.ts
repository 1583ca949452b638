/** Bounds through crashes, changes of leader, restores and deploys. `boundsModel.ts` has the model. */
// @module-tag long
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import type { BugName } from "../../../harness/mutants/bugs.ts"
import { withBugs } from "../../../harness/mutants/withBugs.ts"
import { simulated } from "../../../harness/simulated.ts"
import { tagged, tagsOfSeed } from "../../../harness/tags.ts"
import { run } from "./boundsModel.ts"

const seeds = Array.from({ length: Number(process.env["RUNS"] ?? 4) }, (_, at) => at + 1)

for (const [at, seed] of seeds.entries())
  tagged(tagsOfSeed(at), simulated)(
    `[KP2] [KP3] [KP5] [KP6] [KP7] a bounded collection agrees with the model, seed ${seed}`,
    () => Effect.map(run(seed), ({ done, issue }) => assert.isUndefined(issue, done.join(", ")))
  )

const planted: ReadonlyArray<readonly [BugName, number, RegExp]> = [
  ["surveyFindsNothing", 1, /stays beyond the bound/],
  ["declaredBoundWins", 1, /was deleted within the bound/],
  ["restoreKeepsBound", 1, /was deleted within the bound/]
]

for (const [bug, seed, expected] of planted) {
  const broken = await withBugs([bug], () => import("./boundsModel.ts"))
  tagged(["repeat"], simulated)(`[SIM8] the model of bounds finds the bug ${bug}`, () =>
    Effect.map(broken.run(seed), ({ issue }) => assert.match(issue ?? "none", expected))
  )
}
