// @module-tag long
import { assert, describe, it } from "@effect/vitest"
import { describeFailure } from "./describe.ts"
import { duels, isolations, type Schedule } from "./Schedule.ts"
import { run } from "./Simulation.ts"

const runs = Number(process.env["RUNS"] ?? 40)

describe("schedules", () => {
  it(
    "[RA8] all invariants hold under constant elections and crashes",
    () => assert.isAbove(elections(duels), 20 * runs),
    600_000
  )

  it(
    "[RA13] all invariants hold when leaders are repeatedly isolated",
    () => assert.isAbove(elections(isolations), 5 * runs),
    600_000
  )
})

/** Counts the elected leaders, to detect a schedule that no longer provokes elections. */
const elections = (schedule: Schedule): number => {
  let count = 0
  for (let seed = 1; seed <= runs; seed++) {
    const options = schedule(seed)
    const report = run(options)
    if (report.violation !== undefined) assert.fail(describeFailure(options, report))
    count += report.stats.elections
  }
  return count
}
