/**
 * The quick checks of the releases of the package `distri`. `scripts/release/checkReleases.ts` also runs their
 * programs, opens their archives and checks their types, against the packed package.
 */
import { execFile } from "node:child_process"
import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"
import { promisify } from "node:util"
import { assert, describe, it } from "vitest"

/** The last line that a program prints. One that fails throws with all of them. */
const lastLine = (file: string) =>
  promisify(execFile)(process.execPath, [join(import.meta.dirname, file)]).then(
    ({ stdout }) => stdout.trimEnd().split("\n").at(-1)!,
    ({ message, stdout }) => assert.fail(`${message}${stdout}`)
  )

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

describe.each(["2026-12-26", "2026-12-27", "2026-12-30"])("the release of %s", (release) => {
  it("every name is still exported", async () => {
    assert.match(await lastLine(join(release, "api/names.ts")), /^ok /)
  })

  it("every subpath of the separate packages still resolves", () => {
    const list = readFileSync(join(import.meta.dirname, `${release}.subpaths.txt`), "utf8")
    const gone = list
      .trim()
      .split("\n")
      .filter((subpath) => !resolves(subpath))
    assert.deepStrictEqual(gone, [], "a module that moves keeps its subpath by a line in `exports`")
  })
})
