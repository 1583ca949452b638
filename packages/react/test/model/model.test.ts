/** A few seeds of `run.ts`. `pnpm check pages` runs 300, and with `--seed N` shows the events of one. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import { Effect, Number } from "effect"
import type { pageBugs } from "../../../harness/mutants/bugs.ts"
import { withBugs } from "../../../harness/mutants/withBugs.ts"
import type { checks } from "./checks.ts"
import { run } from "./run.ts"

const pass = Effect.fnUntraced(function* (seeds: ReadonlyArray<number>) {
  const runs = yield* Effect.forEach(seeds, (seed) => run(seed))
  for (const [index, { violations }] of runs.entries())
    assert.deepEqual(violations, {}, `pnpm check pages --seed ${seeds[index]}`)
  const total = (count: "calls" | "successes") => Number.sumAll(runs.map((each) => each[count]))
  assert.isAbove(total("successes"), total("calls") / 2)
  return runs
})

it.effect(
  "[UI1] [UI3] [UI5] [UI6] [UI7] a write takes effect as its user, in order and once, and its page shows it",
  () => pass([3])
)

it.effect("[SIM1] so it does with more seeds, and a seed repeats its run", () =>
  Effect.gen(function* () {
    // The first three have stored a write as the wrong user, or (48) answered one that the page did not show. `gateway/test/Session.test.ts` has the causes.
    const [first] = yield* pass([8, 48, 5, 9, 4, 6])
    assert.deepEqual(yield* run(8), first)
  })
)

/** With the check that finds it, and a seed to try first. A change of the code may move it to another seed. */
const planted: Record<keyof typeof pageBugs, readonly [keyof typeof checks, number]> = {
  claimNotChecked: ["USER", 3],
  resultsOutlastLogin: ["USER", 3],
  noChain: ["ORDER", 3],
  noFence: ["ORDER", 24],
  keyNotForwarded: ["ONCE", 3],
  resultsNotHeld: ["ONCE", 3],
  refusedWriteStays: ["EQUAL", 3],
  answerBeforeResults: ["EQUAL", 3]
}

for (const [bug, [check, from]] of Object.entries(planted))
  it.effect(`[SIM8] the check ${check} finds ${bug}`, () =>
    Effect.gen(function* () {
      const broken = yield* Effect.promise(() =>
        withBugs([bug as keyof typeof planted], () => import("./run.ts"))
      )
      // Every third seed is a quick one.
      for (let seed = from; seed < from + 150; seed += 3)
        if (check in (yield* broken.run(seed)).violations) return
      assert.fail("no seed shows it")
    })
  )
