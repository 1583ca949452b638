import { assert, describe, it } from "@effect/vitest"
import { type Failure, Tally } from "./Tally.ts"

describe("Tally", () => {
  it("reports a cause once per step, even if the numbers in its message vary", () => {
    const told: Array<Failure> = []
    const tally = new Tally((failure) => told.push(failure))
    tally.step = "n1 becomes new"
    tally.called("old", "typed call", 3)
    tally.called("old", "typed call", 20, "Draining: 127.0.0.1:7401 is shutting down")
    tally.called("old", "typed call", 10, "Draining: 127.0.0.1:7402 is shutting down")
    tally.step = "n2 becomes new"
    tally.called("old", "typed call", 10, "Draining: 127.0.0.1:7401 is shutting down")
    assert.deepStrictEqual(
      told.map(({ step, reporter }) => [step, reporter]),
      [
        ["n1 becomes new", "old client"],
        ["n2 becomes new", "old client"]
      ]
    )
    assert.deepStrictEqual(
      tally.failures.map(({ times }) => times),
      [2, 1]
    )
    assert.deepStrictEqual(tally.rows, [
      { side: "old", kind: "typed call", calls: 4, failed: 3, slowestMs: 20 }
    ])
  })

  it("counts nothing once it is closed", () => {
    const tally = new Tally(() => assert.fail("told of a failure"))
    tally.close()
    tally.called("new", "typed call", 3, "UnknownOutcome")
    assert.deepStrictEqual(tally.total, { calls: 0, failed: 0 })
  })
})
