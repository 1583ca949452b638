// @module-tag long
import { assert, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"

const folder = join(import.meta.dirname, "slips")
const tsc = join(import.meta.dirname, "../../../node_modules/.bin/tsc")

it("[AP3] the compiler reports each slip in one line, at its option", () => {
  const expected = readFileSync(join(folder, "slips.ts"), "utf8")
    .split("\n")
    .flatMap((line, index) =>
      line.startsWith("  // ") ? { line: index + 2, text: line.slice(5) } : []
    )
  const { stdout } = spawnSync(tsc, ["-b"], { cwd: folder, encoding: "utf8" })
  const errors = stdout.trim().split("\n")
  assert.lengthOf(errors, expected.length, stdout)
  for (const [index, { line, text }] of expected.entries()) {
    assert.include(errors[index], `slips.ts(${line},`)
    assert.include(errors[index], text)
    assert.isBelow(errors[index]!.length, 450)
  }
})
