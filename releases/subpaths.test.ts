/** The subpaths of the separate packages. `pnpm check packages` also imports them from the installed packages. */
import { createRequire } from "node:module"
import { join } from "node:path"
import { assert, it } from "vitest"
import { entryPoints } from "../scripts/entryPoints.ts"
import { releasedSubpaths, subpaths } from "../scripts/subpaths.ts"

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

it("every released subpath still resolves", () => {
  assert.isNotEmpty(releasedSubpaths)
  assert.deepStrictEqual(
    [...releasedSubpaths].filter((subpath) => !resolves(subpath)),
    [],
    "a module that moves keeps its subpath by a line in `exports`"
  )
})

it("a new subpath is unstable, or an entry point of distri", () => {
  for (const { folder, isUnstable, source, specifier } of subpaths) {
    if (releasedSubpaths.has(specifier)) continue
    assert.notInclude(specifier, "*", "a pattern would export every new file")
    const module = source.slice(`${folder}/src/`.length, -".ts".length)
    // scripts/makeDist.js finds the file of an unstable subpath by its name.
    const isAllowed = isUnstable
      ? specifier.split("/unstable/")[1] === module
      : entryPoints.some((entry) => entry.source === source)
    assert.isTrue(isAllowed, `export ${source} as "./unstable/${module}", not as ${specifier}`)
  }
})
