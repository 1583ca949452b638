/** Runs `Sim.check` on the code of the guides, so that no page teaches a pattern that the check rejects. */
import { assert, it } from "@effect/vitest"
import { Sim } from "distri/simulation"
import { Effect } from "effect"
import { afterAll } from "vitest"
import { guides } from "./check/guides.ts"
import { batches } from "./schedules.ts"

// Test files share modules, and `schedules.test.ts` expects no earlier batches.
afterAll(() => void batches.splice(0))

it.effect.each(Object.keys(guides))("%s passes the check", (file) =>
  Effect.gen(function* () {
    const { app, neverSucceeds = [], runs: _, ...options } = guides[file]!
    // An even seed has a single node.
    const report = yield* Sim.check(app, { ...options, seeds: [2] })
    assert.sameMembers([...report.neverSucceeded], [...neverSucceeds])
  })
)
