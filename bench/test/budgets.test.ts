import { assert, it } from "vitest"
import { findProblems } from "../src/costs/budgets.ts"

it.each([
  [100, 109, []],
  [100, 110, ["query: reads rose from 100 to 110"]],
  [100, 81, []],
  [100, 80, ["query: reads fell from 100 to 80; lower the budget"]],
  [0, 0.1, []],
  [0, 1, ["query: reads rose from 0 to 1"]]
])("judges a budget of %d and a count of %d", (budget, count, problems) =>
  assert.deepEqual(
    findProblems({ query: { reads: count } }, { query: { reads: budget } }),
    problems
  )
)

it("reports a count without a budget, and a budget without a count", () =>
  assert.deepEqual(findProblems({ query: { reads: 1 } }, { idle: { reads: 1 } }), [
    "query: reads have no budget",
    "idle: reads were not counted"
  ]))
