import { globSync, readFileSync } from "node:fs"
import { assert, it } from "vitest"
import { parts, partsFor, rounds } from "./parts.ts"
import { runPart } from "./runPart.ts"

it("each part is in one lane, and in the hosted workflow", () => {
  assert.sameMembers(rounds.flat(2), Object.keys(parts))
  const workflow = readFileSync(".github/workflows/ci.yml", "utf8")
  assert.sameMembers(workflow.match(/(?<=^ +- )\w+$/gm)!, ["test", ...Object.keys(parts)])
})

it("each pattern of a part matches a file", () => {
  const patterns = new Set(Object.values(parts).flatMap(({ covers }) => covers))
  // Without `**`, the search stays out of the dependencies.
  const unused = [...patterns].filter(
    (pattern) => globSync(pattern.replace("**", "*")).length === 0
  )
  assert.deepEqual(unused, [])
})

it.each([
  ["docs/guides/rules.md", []],
  ["packages/cluster/SPEC.md", []],
  ["README.md", ["commands"]],
  ["docs/start/tutorial.md", ["tutorial"]],
  [
    "packages/gateway/src/Gateway.ts",
    ["long", "releases", "previous", "costs", "e2e", "runtimes", "proxy", "fuzz"]
  ]
])("a change to %s needs the parts %j", (file, names) => assert.deepEqual(partsFor([file]), names))

const withData = { data: "parts.ts", command: 'test -f "$1"' }
const withoutData = { data: "absent", command: "false" }

it.each([
  ["passed", "all steps pass", ["true", withData], /^$/],
  ["skipped", "data is missing", [withoutData, "true"], /no folder that has absent$/],
  ["skipped", "a step says so", ["echo skipped: no server; exit 77"], /no server$/],
  ["FAILED", "a step skips without a reason", ["echo broken; exit 77"], /^broken$/],
  ["FAILED", "a step fails after a skip", [withoutData, "echo broken; false"], /^broken$/]
])("a part is reported as %s if %s", async (verdict, _, steps, details) => {
  const result = await runPart(steps, {
    env: { DISTRI_DATA: import.meta.dirname },
    print: () => {}
  })
  assert.strictEqual(result.verdict, verdict)
  assert.match(result.details.join("\n"), details)
})

const saysSkipped = "echo skipped: no server; exit 77"

it.each([
  ["passed", "all steps pass", ["true"], ""],
  ["FAILED", "data is missing", [withoutData, "true"], ""],
  ["FAILED", "a step skips", [saysSkipped], "no browser\n"],
  ["skipped", "the workflow expects the skip", [saysSkipped], "no browser\nno server\n"],
  ["FAILED", "it expects only one of two skips", [saysSkipped, withoutData], "no server"]
])("a hosted part is reported as %s if %s", async (verdict, _, steps, EXPECTED_SKIPS) => {
  const env = { GITHUB_ACTIONS: "true", EXPECTED_SKIPS }
  assert.strictEqual((await runPart(steps, { env, print: () => {} })).verdict, verdict)
})
