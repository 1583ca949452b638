/** `pnpm simulate archive` runs more seeds. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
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
