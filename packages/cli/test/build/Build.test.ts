// @module-tag long
// @module-tag e2e
import { assert, it, type TestContext } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { spawnSync } from "node:child_process"
import * as fs from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { commands } from "../inProcess.ts"
import { files } from "./project.ts"

const repository = join(import.meta.dirname, "../../../..")
const run = (args: ReadonlyArray<string>, folder: string) =>
  spawnSync(process.execPath, args, { cwd: folder, encoding: "utf8", env: { NODE_ENV: "test" } })
const small = { "package.json": '{ "type": "module" }', "main.ts": 'import "effect/Option"' }

it("[BD1] a built program sees what its source sees, also after its folder has moved", (context) => {
  const { build, cwd, node } = project(context, files)
  const report = (main: string) => {
    const { stderr, stdout } = node(main, "--flag")
    assert.strictEqual(stderr, "")
    return JSON.parse(stdout)
  }
  const source = report("main.ts")
  assert.lengthOf(source.seen.failures, 2)
  assert.deepStrictEqual(source.seen.isOneCopy, [true, true])

  fs.renameSync(cwd, `${cwd}-before`)
  const built = build(["main.ts", "src/plugin.ts"], `${cwd}-before`)
  fs.renameSync(`${cwd}-before`, cwd)
  assert.deepStrictEqual([built.status, built.stderr], [0, ""])
  const { effects, seen } = report("dist/main.js")
  assert.deepStrictEqual(seen, source.seen)
  for (const url of effects)
    assert.include(url, `${cwd}/dist/`, "the program and its thread use the bundle")
})

it("[BD2] runs the source, with a warning, if the bundle would differ from it", (context) => {
  const main =
    'import { some } from "effect/Option"; console.log(import.meta.resolve("effect/Option"))'
  const { build, cwd, node, write } = project(context, { ...small, "main.ts": main })
  build()
  assert.include(node("dist/main.js").stdout, `${cwd}/dist/`)

  const preloaded = node("--import", "effect/Option", "dist/main.js")
  assert.match(preloaded.stderr, /without its bundle, because a module of --import/)
  assert.include(preloaded.stdout, "effect/dist/Option.js")

  write({ "main.ts": 'import { none } from "effect/Option"; console.log(none()._tag)' })
  const changed = node("dist/main.js")
  assert.match(changed.stderr, /without its bundle, because .*main.ts has changed/)
  assert.strictEqual(changed.stdout, "None\n")

  build()
  assert.include(node("dist/main.js"), { stdout: "None\n", stderr: "" })
})

it("[BD3] never loads a second copy of a bundled module", (context) => {
  const { build, node } = project(context, {
    ...small,
    "node_modules/loader/index.js": "exports.load = (name) => import(name)",
    "plugin.ts": 'import "effect/Option"',
    "main.ts":
      'import "effect/Option"; import { load } from "loader"; await load(import.meta.dirname + "/plugin.ts")'
  })
  build()
  assert.match(
    node("dist/main.js").stderr,
    /does not know that .*plugin.ts imports "effect\/Option"; list that module/
  )
})

it.for([
  [
    "main.ts",
    "\nawait import(process.argv[2])",
    /main.ts:2 imports a computed path; list the modules/
  ],
  ["main.ts", 'import "./gone.ts"', /main.ts:1 imports ".\/gone.ts", which does not exist/],
  ["main.ts", "export enum Color { Red }", /Node.js cannot run .*main.ts: .*enum/],
  ["dist/mine.js", "", /dist has other files than a build/]
] as const)(
  "[BD3] refuses %s with %j, and deletes nothing",
  async ([file, text, error], context) => {
    const { cwd } = project(context, { ...small, [file]: text })
    const stderr = await Effect.runPromise(
      commands().error(`build ${cwd}/main.ts --out ${cwd}/dist`)
    )
    assert.match(stderr, error)
    assert.isTrue(fs.existsSync(join(cwd, file)))
  }
)

function project({ onTestFinished }: TestContext, textByName: Record<string, string>) {
  const cwd = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "distri-build-")))
  onTestFinished(() => fs.rmSync(cwd, { recursive: true, force: true }))
  const write = (texts: Record<string, string>) => {
    for (const [name, text] of Object.entries(texts)) {
      fs.mkdirSync(dirname(join(cwd, name)), { recursive: true })
      fs.writeFileSync(join(cwd, name), text)
    }
  }
  write({ ...textByName, "node_modules/.keep": "" })
  for (const target of ["packages/distri", "node_modules/effect", "node_modules/sharp"])
    fs.symlinkSync(join(repository, target), join(cwd, "node_modules", target.split("/")[1]!))
  return {
    cwd,
    write,
    node: (...args: ReadonlyArray<string>) => run(args, cwd),
    build: (args: ReadonlyArray<string> = [], folder = cwd) =>
      run([join(repository, "packages/cli/src/bin.ts"), "build", ...args], folder)
  }
}
