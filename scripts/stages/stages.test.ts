// @module-tag long
import { spawnSync } from "node:child_process"
import { join } from "node:path"
import { assert, it } from "vitest"
import manifest from "../../package.json" with { type: "json" }

/** Runs a script of the repository on `sample/cases.ts`, and returns what it printed. */
const runOnSample = (script: keyof typeof manifest.scripts, expectedStatus: number) => {
  const command = manifest.scripts[script].replace("stages/", "stages/sample/")
  const cwd = join(import.meta.dirname, "../..")
  const { status, stderr, stdout } = spawnSync(command, { cwd, encoding: "utf8", shell: true })
  assert.equal(status, expectedStatus, stdout + stderr)
  return stdout
}

it("the first stage runs all tests without a tag, and counts the others", () => {
  const printed = runOnSample("test-quick", 0)
  assert.include(printed, "2 passed, 0 failed, 1 skipped")
  assert.include(printed, "1 x  needs a server")
  assert.include(printed, "3 more run in the second stage")
})

it("the second stage runs the slow tests, but no repeat", () =>
  assert.include(runOnSample("test-long", 0), "3 passed, 0 failed, 0 skipped"))

it("the end-to-end stage runs only its own tests", () =>
  assert.include(runOnSample("test-e2e", 0), "1 passed, 0 failed, 0 skipped"))

it("a test that fails or hangs fails its stage", () =>
  assert.match(runOnSample("test-repeats", 1), /0 passed, 2 failed[^]*FAILED: .*cases\.ts/))
