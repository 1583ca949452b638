/**
 * The quick checks of the second release. `scripts/release/checkReleases.ts` runs all of its programs and
 * archives against the packed package.
 */
import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"
import { assert, it } from "vitest"

/** Resolves from inside the package, because this folder does not depend on all of them. */
const resolves = (subpath: string) => {
  const [, name = ""] = subpath.split("/")
  try {
    createRequire(join(import.meta.dirname, "../packages", name, "package.json")).resolve(subpath)
    return true
  } catch {
    return false
  }
}

it("every subpath of the separate packages still resolves", () => {
  const list = readFileSync(join(import.meta.dirname, "2026-12-26.subpaths.txt"), "utf8")
  const gone = list
    .trim()
    .split("\n")
    .filter((subpath) => !resolves(subpath))
  assert.deepStrictEqual(gone, [], "a module that moves keeps its subpath by a line in `exports`")
})
