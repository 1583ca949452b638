/** Keeps out what would freeze a name: a replaced name gets an upgrade step, and users install only `distri`. */
import { globSync, readFileSync } from "node:fs"
import { assert, it } from "vitest"

const read = (file: string) => readFileSync(file, "utf8")

it("no source file deprecates a name", () => {
  const sources = globSync("packages/*/src/**/*.{ts,tsx}")
  assert.isNotEmpty(sources)
  const deprecating = sources.filter((file) => read(file).includes("@deprecated"))
  assert.deepEqual(deprecating, [], "delete the name, and add its upgrade step to CHANGELOG.md")
})

it("no workspace package lists its subpaths one by one", () => {
  const manifests = globSync("packages/*/package.json")
  assert.isNotEmpty(manifests)
  const listed = manifests.flatMap((file) => {
    const { exports, publishConfig } = JSON.parse(read(file))
    return Object.keys({ ...exports, ...publishConfig?.exports })
      .filter((subpath) => subpath !== "." && subpath !== "./*")
      .map((subpath) => `${file}: ${subpath}`)
  })
  assert.deepEqual(listed, [], 'the pattern "./*" exports every module')
})
