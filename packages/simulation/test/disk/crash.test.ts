import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { search } from "./crashSearch.ts"
import { withBugs } from "../../../harness/mutants/withBugs.ts"
import { long } from "../../../harness/tags.ts"

long(it.effect.each([40, 250]))(
  "[WA1] [WA2] [WA3] [WA5] [WA8] [WA9] acknowledged writes survive a crash at any point: %i seeds",
  (seeds) =>
    Effect.gen(function* () {
      assert.isUndefined(yield* search(seeds))
    })
)

for (const [name, rule] of [
  ["tornTailAccepted", "WA5"],
  ["noDirectorySync", "WA9"],
  ["failedSyncRetried", "WA7"]
] as const) {
  it.effect(`[${rule}] [SIM8] the search finds the build with ${name}`, () =>
    Effect.gen(function* () {
      const broken = yield* Effect.promise(() => withBugs([name], () => import("./crashSearch.ts")))
      // Not a `ReferenceError` or a `TypeError`, which would mean that the patch is outdated.
      assert.match((yield* broken.search(200)) ?? "", /^SEED=\d+, life \d+: Error: /)
    })
  )
}
