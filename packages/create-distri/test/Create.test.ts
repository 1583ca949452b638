/** `pnpm check-packages` also installs and tests the created project, which needs the npm registry. */
import { assert, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { makeTemplate } from "../makeTemplate.ts"

it("[DA8] writes a project that declares all its imports, and never overwrites one", ({
  onTestFinished
}) => {
  const cwd = fs.mkdtempSync(join(tmpdir(), "distri-create-"))
  onTestFinished(() => fs.rmSync(cwd, { recursive: true }))
  makeTemplate(join(cwd, "dist"))
  fs.copyFileSync(join(import.meta.dirname, "../bin.js"), join(cwd, "bin.mjs"))
  const create = (folder = "My Café") =>
    spawnSync(process.execPath, ["bin.mjs", folder, "--no-install"], { cwd, encoding: "utf8" })
  const project = join(cwd, "My Café")
  const read = (file: string) => fs.readFileSync(join(project, file), "utf8")

  assert.include(create().stdout, "cd 'My Café'\n  npm install\n")
  assert.includeMembers(fs.readdirSync(project), [
    ".gitignore",
    "Dockerfile",
    "compose.yaml",
    "app.test.ts"
  ])
  const { dependencies, devDependencies, name } = JSON.parse(read("package.json"))
  assert.strictEqual(name, "my-cafe")
  assert.notMatch(read("package.json"), /workspace:|catalog:/)
  for (const file of fs.globSync("*.ts", { cwd: project }))
    for (const [, imported] of read(file).matchAll(/from "([^./"]+)/g))
      assert.property({ ...dependencies, ...devDependencies }, imported!)

  fs.writeFileSync(join(project, "app.ts"), "mine")
  for (const folder of ["My Café", "missing/../My Café"]) {
    const { status, stderr } = create(folder)
    assert.deepStrictEqual([status, read("app.ts")], [1, "mine"])
    assert.include(stderr, "is not empty")
  }
})
