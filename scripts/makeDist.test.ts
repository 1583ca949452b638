import { spawnSync } from "node:child_process"
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { assert, it, onTestFinished } from "vitest"

const hashedFiles = [
  "scripts/makeDist.js",
  "package.json",
  "pnpm-lock.yaml",
  "tsconfig.base.json",
  "tsconfig.dist.json"
]

it.each([
  { agent: "npm/11", manager: "npm-cli.js", buildsIn: "prepare" },
  { agent: "pnpm/12", manager: "npm-cli.js", buildsIn: "prepare" },
  { agent: "pnpm/12", manager: "pnpm", buildsIn: "prepack" }
])("$manager with the user agent $agent builds in $buildsIn", ({ agent, buildsIn, manager }) => {
  const cwd = mkdtempSync(join(tmpdir(), "distri-dist-"))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  for (const folder of ["packages", "scripts"]) mkdirSync(join(cwd, folder))
  for (const file of hashedFiles) writeFileSync(join(cwd, file), "{}")
  const bin = join(cwd, "node_modules/typescript/bin")
  mkdirSync(bin, { recursive: true })
  writeFileSync(join(bin, "tsc"), 'console.log("compiling"); process.exitCode = 1')
  const startsCompiler = (script: string) =>
    spawnSync(process.execPath, [join(import.meta.dirname, "makeDist.js")], {
      cwd,
      env: { npm_config_user_agent: agent, npm_execpath: manager, npm_lifecycle_event: script }
    }).stdout.includes("compiling")
  assert.deepStrictEqual(["prepare", "prepack"].filter(startsCompiler), [buildsIn])
})
