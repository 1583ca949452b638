// @module-tag long
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Sim from "../../src/Sim.ts"
import { bankOptions } from "./bank.ts"
import { withBugs } from "../../../harness/mutants/withBugs.ts"

const run = {
  seed: 1,
  nodes: 3,
  seconds: 14,
  faults: { partitions: true, crashes: true, resets: true, fromMs: 4000 }
}

it.effect("[WR8] transactions are strictly serializable under faults", () =>
  Effect.gen(function* () {
    const { history, violations } = yield* Sim.run(bankOptions({ ...run, hasTransactions: true }))
    assert.deepStrictEqual(violations, [])
    assert.isAbove(history.filter(({ outcome }) => outcome !== undefined).length, 50)
  })
)

it.effect("[SIM8] a build that does not check the ranges of transactions is found", () =>
  Effect.gen(function* () {
    const broken = yield* Effect.promise(() =>
      withBugs(["skipRangeChecks"], () => import("./bank.ts"))
    )
    const { violations } = yield* Sim.run(broken.bankOptions({ ...run, faults: {} }))
    assert.strictEqual(violations[0]?.rule, "Linearizable")
  })
)
