/**
 * Checks the values that the last release exported against the sources. `scripts/release/checkPrevious.ts` also
 * checks its types, flags and programs, against the packed package.
 */
// @module-tag long
import { assert, it } from "vitest"
import { hasValue, readList } from "../scripts/release/surface.ts"

const entryPoints = [...readList("names.txt")].flatMap(([group, names]) => {
  const [entry, kind] = group.split(" ")
  return kind === "values" ? [{ entry: entry!, names }] : []
})

it.for(entryPoints)("$entry still has the values of the last release", async ({ entry, names }) => {
  const module = await import(entry)
  const gone = names.filter((name) => !hasValue(module, name))
  assert.deepEqual(gone, [])
})
