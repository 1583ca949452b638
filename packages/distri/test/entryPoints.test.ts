import { release } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { entryPoints } from "../../../scripts/entryPoints.ts"

const root = join(import.meta.dirname, "../../..")
const specifierOf = (file: string) => `distri/${file}`.replace(/(\/index)?\.ts$/, "")

it("the examples have the entry points that users have, and no others", async () => {
  const files = globSync("**/*.ts", {
    cwd: join(import.meta.dirname, ".."),
    exclude: ["bin.ts", "node_modules", "test"]
  })
  assert.sameMembers(
    files.map(specifierOf),
    entryPoints.map(({ specifier }) => specifier)
  )
  for (const file of files) {
    const { source } = entryPoints.find(({ specifier }) => specifier === specifierOf(file))!
    assert.deepStrictEqual(
      { ...(await import(`../${file}`)) },
      { ...(await import(join(root, source))) }
    )
  }
})

it("every package has the version that nodes report", () => {
  for (const file of globSync(["package.json", "packages/*/package.json"], { cwd: root })) {
    const { version = release } = JSON.parse(readFileSync(join(root, file), "utf8"))
    assert.strictEqual(version, release, file)
  }
})
