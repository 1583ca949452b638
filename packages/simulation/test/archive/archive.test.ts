/** `pnpm simulate archive` runs more seeds. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { archiveBugs, type BugName } from "../../../harness/mutants/bugs.ts"
import { withBugs } from "../../../harness/mutants/withBugs.ts"
import { tagged, tagsOfSeed } from "../../../harness/tags.ts"
import { run } from "./story.ts"

const { RUNS = 4, SEED = 1 } = process.env

for (let at = 0, seed = Number(SEED); at < Number(RUNS); at++, seed++)
  tagged(tagsOfSeed(at), it.effect)(
    `[CB21] a restore gives the digest that the cloud had, while nodes and the storage fail (seed ${seed})`,
    Effect.fnUntraced(function* () {
      const { tally, violations } = yield* run(seed)
      assert.deepStrictEqual(violations, [])
      assert.isAbove(tally.restored, 0)
    }),
    600_000
  )

it.effect(
  "[CB29] a deposed leader's chain and backup hide nothing of the live chain",
  Effect.fnUntraced(function* () {
    // About one seed in six leaves a dead chain. Which ones do changes with the order of events.
    for (let seed = 1; seed <= 60; seed++) {
      const { tally, violations } = yield* run(seed)
      assert.deepStrictEqual(violations, [], `seed ${seed}`)
      if (tally.deadChains > 0) return
    }
    assert.fail("60 seeds leave no dead chain")
  }),
  600_000
)

for (const bug of Object.keys(archiveBugs) as Array<BugName>)
  tagged(["repeat"], it.effect)(
    `[SIM8] the archive simulation finds the bug ${bug}`,
    Effect.fnUntraced(function* () {
      const broken = yield* Effect.promise(() => withBugs([bug], () => import("./story.ts")))
      const expected = bug === "compareOnlyVersions" ? "CB24" : "CB21"
      for (let seed = 1; seed <= 30; seed++)
        if ((yield* broken.run(seed)).violations.some(({ rule }) => rule === expected)) return
      assert.fail("30 seeds show nothing")
    }),
    600_000
  )
