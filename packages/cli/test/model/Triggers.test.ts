/** A few seeds of `pnpm check model --triggers`, and the bugs that it must find. `RUNS` sets the number of seeds. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import { withBugs } from "../../../harness/mutants/withBugs.ts"
import { withSharedServer } from "../../../harness/postgres/sharedServer.ts"
import { tagsOfSeed } from "../../../harness/tags.ts"
import type { Tally } from "./compare.ts"
import { withDefaultSteps } from "./defaults.ts"
import { generate } from "./history.ts"
import { check, checkOnPostgres, report } from "./search.ts"
import { withTriggers } from "./triggers.ts"

const historyOf = (seed: number) => withTriggers(withDefaultSteps(generate(seed)))

for (let seed = 1; seed <= Number(process.env["RUNS"] ?? 4); seed += 1)
  it(
    `[TG2] [TG8] [TG11] the sums and the history agree with the model, seed ${seed}`,
    { tags: tagsOfSeed(seed - 1) },
    async () => {
      const [history, tally]: [ReturnType<typeof historyOf>, Tally] = [historyOf(seed), {}]
      const failure = await check(history, tally)
      if (failure) assert.fail(report(history, failure))
      assert.isAbove(tally["sums and history"]!.accepted, 10)
    }
  )

withSharedServer()("[TG2] they agree with it on PostgreSQL too", function* ({ url }) {
  const history = historyOf(7)
  const failure = yield* checkOnPostgres(url, history)
  if (failure) assert.fail(report(history, failure))
})

for (const bug of ["sweepSkipsTriggers", "cascadeSkipsTriggers"] as const)
  it(`[SIM8] the model finds the bug ${bug}`, { tags: "repeat" }, async () => {
    const broken = await withBugs([bug], () => import("./search.ts"))
    let failure
    for (let seed = 1; seed <= 5 && !failure; seed += 1)
      failure = await broken.check(historyOf(seed))
    assert.match(failure?.issue ?? "none", /the (sums differ|history differs)/)
  })
