import { assert, it } from "@effect/vitest"
import {
  betterLeaders,
  type DiskState,
  faultTolerance,
  type Voter
} from "../../../src/pure/VoterHealth.ts"

/** One word for each voter: the state of its disk, `unknown`, or `behind`. The first voter leads. */
const votersOf = (words: string): ReadonlyArray<Voter> =>
  words.split(" ").map((word, at) => ({
    id: `${at}`,
    keepsUp: word !== "behind",
    disk: word === "unknown" ? undefined : word === "behind" ? "ok" : (word as DiskState)
  }))

it.each([
  ["ok", 0],
  ["ok ok ok", 1],
  ["strained unknown ok", 1],
  ["ok ok blocked", 0],
  ["ok ok behind", 0],
  ["ok blocked blocked", 0],
  ["ok behind behind", -1],
  ["blocked ok ok", -1],
  ["ok ok ok ok blocked", 1]
])("[RL20] the voters %s survive %i failures", (words, expected) => {
  const voters = votersOf(words)
  assert.strictEqual(faultTolerance(voters, voters[0]!.disk!), expected)
})

it.each([
  ["blocked blocked blocked", true, ""],
  ["strained strained blocked", true, ""],
  ["blocked behind ok", true, "2"],
  ["blocked unknown strained ok", true, "3,2,1"],
  ["blocked unknown strained ok", false, "3,2"]
])("[RL19] of the voters %s, only those with a better disk take over", (words, tries, expected) => {
  const voters = votersOf(words)
  assert.strictEqual(betterLeaders(voters, voters[0]!.disk!, tries).join(), expected)
})
