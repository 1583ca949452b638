/** `pnpm test-release` also installs and tests the created project, which needs the npm registry. */
// @module-tag e2e
import { assert, it, type TestContext } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { delimiter, join } from "node:path"
import { makeTemplate } from "../makeTemplate.ts"

it(
  "[DA8] writes a project that declares all its imports, and never overwrites one",
  { tags: "long" },
  (context) => {
    const { create, cwd } = packed(context)
    const project = join(cwd, "My Café")
    const read = (file: string) => fs.readFileSync(join(project, file), "utf8")

    assert.include(create("My Café").stdout, "cd 'My Café'\n  npm install\n")
    assert.includeMembers(fs.readdirSync(project), [
      ".gitignore",
      "Dockerfile",
      "compose.yaml",
      "compose.single.yaml",
      "compose.postgres.yaml",
      "app.test.ts"
    ])
    const { dependencies, devDependencies, name } = JSON.parse(read("package.json"))
    assert.strictEqual(name, "my-cafe")
    assert.include(read("page/index.html"), "<title>my-cafe</title>")
    assert.sameMembers(fs.readdirSync(join(project, "page")), [
      "index.html",
      "Login.tsx",
      "main.tsx",
      "vite.config.js"
    ])
    assert.property(dependencies, "@aws-sdk/client-s3", "kubernetes.yaml needs a bucket")
    assert.strictEqual(dependencies["@effect/sql-pg"], dependencies.effect, "for DISTRI_ENGINE")
    assert.include(read("app.service"), "WorkingDirectory=/opt/my-cafe")
    assert.includeMembers(read("app.service").split("\n"), ["KillMode=mixed", "OOMPolicy=continue"])
    assert.match(dependencies.effect, /^[\d.]+$/, "Distri uses unstable modules of Effect")
    assert.notMatch(read("package.json"), /workspace:|catalog:/)
    for (const file of fs.globSync("**/*.{ts,tsx}", { cwd: project }))
      for (const [, imported] of read(file).matchAll(/from "([^./"]+)/g))
        assert.property({ ...dependencies, ...devDependencies }, imported!)

    fs.writeFileSync(join(project, "app.ts"), "mine")
    for (const folder of ["My Café", "missing/../My Café"]) {
      const { status, stderr } = create(folder)
      assert.deepStrictEqual([status, read("app.ts")], [1, "mine"])
      assert.include(stderr, "is not empty")
    }
  }
)

it("[DA18] builds the page without a warning", { tags: "long" }, (context) => {
  const build = ["build", "page", "--emptyOutDir", "--outDir", packed(context).cwd]
  const { status, stderr } = spawnSync(
    process.execPath,
    ["node_modules/vite/bin/vite.js", ...build],
    {
      cwd: join(import.meta.dirname, "../../../examples/starter"),
      encoding: "utf8",
      env: { NODE_ENV: "production" }
    }
  )
  assert.deepStrictEqual([status, stderr], [0, ""])
})

it.for([
  ["v20.20.2", "24.x"],
  ["v22.18.0", "24.x"],
  ["v22.19.0", undefined],
  ["v24.1.0", undefined]
])("on a machine with Node.js %s, the project's own is %s", ([version, own], context) => {
  const { create, cwd } = packed(context)
  const folderWithNode = (folder: string, itsVersion: string) => {
    fs.mkdirSync(join(cwd, folder), { recursive: true })
    fs.writeFileSync(join(cwd, folder, "node"), `#!/bin/sh\necho ${itsVersion}`, { mode: 0o755 })
    return join(cwd, folder)
  }
  // The first is what pnpm adds for a script, and the user's terminal does not have.
  const path = [folderWithNode("node_modules/.bin", "v24.9.0"), folderWithNode("bin", version!)]
  create("app", { PATH: path.join(delimiter) })
  const manifest = JSON.parse(fs.readFileSync(join(cwd, "app/package.json"), "utf8"))
  assert.strictEqual(manifest.devDependencies.node, own)
})

/** A folder with what the package `create-distri` holds, apart from Distri itself. */
function packed({ onTestFinished }: TestContext) {
  const cwd = fs.mkdtempSync(join(tmpdir(), "distri-create-"))
  onTestFinished(() => fs.rmSync(cwd, { recursive: true }))
  makeTemplate(join(cwd, "dist"))
  fs.copyFileSync(join(import.meta.dirname, "../bin.js"), join(cwd, "bin.mjs"))
  const create = (folder: string, env = process.env) =>
    spawnSync(process.execPath, ["bin.mjs", folder, "--no-install"], { cwd, encoding: "utf8", env })
  return { create, cwd }
}
