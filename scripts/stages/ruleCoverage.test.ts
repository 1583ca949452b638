import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { assert, it, onTestFinished } from "vitest"
import { ruleCoverage, rulesIn, type Test } from "./ruleCoverage.ts"
import type { Stage } from "./stages.ts"

const aTest = (stage: Stage, outcome: Test["outcome"], name = "[AB1]"): Test => ({
  name,
  stage,
  outcome
})

it.for<readonly [string, Stage, ReadonlyArray<Test>]>([
  ["a quick test that passed", "first", [aTest("first", "passed")]],
  ["only a slow test, in the first stage", "first", [aTest("second", "other")]],
  ["a slow test that passed", "second", [aTest("second", "passed")]],
  ["only a quick test, in the second stage", "second", [aTest("first", "other")]],
  ["only an end-to-end test, in the second stage", "second", [aTest("e2e", "other")]],
  ["a test that lacks its program", "first", [aTest("first", "excused")]]
])("accepts a rule with %s", ([, stage, tests]) =>
  assert.isEmpty(ruleCoverage(["AB1"], tests, stage).problems)
)

it.for<readonly [string, Stage, ReadonlyArray<Test>]>([
  ["no test", "first", []],
  ["a quick test that did not pass", "first", [aTest("first", "other"), aTest("second", "other")]],
  ["a slow test that did not pass", "second", [aTest("second", "other")]],
  ["an end-to-end test that did not pass", "e2e", [aTest("e2e", "other")]],
  ["only a repeat, which CI leaves out", "first", [aTest("repeats", "other")]],
  ["only a test of third-party data", "first", [aTest("first", "passed", "[AB1] DISTRI_DATA")]]
])("rejects a rule with %s", ([, stage, tests]) =>
  assert.deepEqual(ruleCoverage(["AB1"], tests, stage).problems, [
    `AB1 has no test that ran and passed in the ${stage} stage`
  ])
)

it.for(["slow @long", "[ab1] in lower case", "[AB1, AB2] a list", "[AB2] unknown"])(
  "rejects the mistake in name %#",
  (name) => assert.lengthOf(ruleCoverage([], [aTest("first", "passed", name)], "first").problems, 1)
)

it("reads the root page and those of the packages, and rejects an id that occurs twice", () => {
  const root = mkdtempSync(join(tmpdir(), "distri-rules-"))
  onTestFinished(() => rmSync(root, { recursive: true }))
  for (const [folder, text] of Object.entries({
    ".": "- AB1. On two pages.\n- AB2. Only cites AB4. That is no repeat.",
    "packages/one": "- AB1. On two pages.\n- AB3. Twice on one page.\n- AB3. Again.",
    "packages/two": "- AB4. Once.",
    "packages/three": "No rules."
  })) {
    mkdirSync(join(root, folder), { recursive: true })
    writeFileSync(join(root, folder, "SPEC.md"), text)
  }
  const tests = [aTest("first", "passed", "[AB1] [AB2] [AB3] [AB4]")]
  assert.sameMembers(ruleCoverage(rulesIn(root), tests, "first").problems, [
    "AB1 names two rules",
    "AB3 names two rules"
  ])
})
