import { assert, it } from "@effect/vitest"
import { nearNames } from "../../src/base/nearNames.ts"

it.each([
  ["team7", "team-7", true],
  ["Team_7", "team-7", true],
  ["taem-7", "team-7", true],
  ["tem-7", "team-7", true],
  ["teeam-7", "team-7", true],
  ["tean-7", "team-7", true],
  [` ${"a".repeat(100)}`, "a".repeat(100), true],
  ["team-7", "team-7", false],
  ["team-8", "team-7", false],
  ["team-77", "team-7", false],
  ["team-71", "team-17", false],
  ["team-1-7", "team-17", false]
])("[WF108] whether %j may mean %j", (typed, meant, expected) =>
  assert.equal(nearNames(typed).includes(meant), expected)
)

it("[WF108] a name of any length has a bounded number of near names", () => {
  for (let length = 0; length < 100; length++)
    assert.isBelow(nearNames("Ab-Cd".repeat(20).slice(0, length)).length, 1700)
})
