import { assert, it } from "vitest"
import { readFileSync } from "node:fs"
import { claims } from "../src/smoke/readme.ts"

it("pnpm check benchmarks covers each row of the README's comparison", () => {
  const readme = readFileSync(new URL("../../README.md", import.meta.url), "utf8")
  const tables = readme.split("\n\n").filter((block) => /^\| what +\| against /.test(block))
  const rows = tables.flatMap((table) => table.split("\n").slice(2))
  assert.isNotEmpty(rows, 'the README has no table with the columns "what" and "against"')
  const uncovered = rows.filter((row) => {
    const [, first = "", second = ""] = row.split("| ")
    return !claims.some(({ against, what }) => first.startsWith(what) && second.startsWith(against))
  })
  assert.deepEqual(uncovered, [], "add these to bench/src/smoke/readme.ts")
})
