/** Checks the conventions of the source tree that no rule of lint can see in one file. */
import { globSync, readFileSync } from "node:fs"
import { assert, it } from "vitest"
import { findFolderCycle } from "./folderCycles.ts"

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

it("no folder is named for its visibility", () => {
  assert.deepEqual(globSync("packages/*/src/**/internal"), [], "name the folder for its subject")
})

it("no two folders import each other", () => {
  // Each of these three is one state machine or one server, whose parts share their types.
  const files = globSync("packages/!(gateway|raft|store)/src/**/!(index).ts")
  assert.isNotEmpty(files)
  assert.deepEqual(findFolderCycle(new Map(files.map((file) => [file, read(file)]))), [])
})

it.each([
  [{ "a/x.ts": "../b/y.ts", "b/z.ts": "../c/y.ts", "c/z.ts": "../a/pure/y.ts" }, 3],
  [{ "a/x.ts": "./pure/y.ts", "a/pure/z.ts": "../w.ts" }, 2],
  [{ "a/x.ts": "./pure/y.ts", "a/b/z.ts": "../w.ts", "a/y.ts": "./x.ts" }, 0]
])("finds a cycle of folders in %j with %i imports", (imports, length) => {
  const sources = Object.entries(imports).map(([file, to]) => [file, `from "${to}"`] as const)
  assert.lengthOf(findFolderCycle(new Map(sources)), length)
})
