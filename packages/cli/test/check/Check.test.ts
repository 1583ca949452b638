/** `distri check` as a user runs it. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { join } from "node:path"
import { folderWith, projectWith } from "./projects.ts"

const distri = (cwd: string, line: string) =>
  spawnSync(process.execPath, [join(import.meta.dirname, "../../src/bin.ts"), ...line.split(" ")], {
    cwd,
    encoding: "utf8",
    env: { ...process.env, DISTRI_SECRET: undefined, NODE_ENV: undefined },
    timeout: 110_000
  })

const program = (handler: string, first = "") => `
import { CloudNode, Service } from "distri"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
${first}
class Add extends Service.make("Add", { payload: Schema.Int, repeat: "pure" }) {}
const add = Add.toLayer(() => Effect.sync(function adding() { ${handler} }))
export const app = (options) => CloudNode.layer(RpcGroup.make(Add), options).pipe(Layer.provide(add))
`

it("[SIM26] passes a correct program without a secret, and keeps its output out of the JSON", () => {
  const secret = `import { DistriNode } from "distri/node"; DistriNode.secret(); console.log("hello")`
  const folder = projectWith({
    "app.ts": program("", secret),
    "check.ts": "export const options = { seeds: [4, 9] }"
  })
  const { status, stderr, stdout } = distri(folder, "check --workers 1 --json")
  assert.strictEqual(status, 0, stderr + stdout)
  assert.deepInclude(JSON.parse(stdout), { passed: true, seeds: 2, files: ["check.ts", "app.ts"] })
}, 120_000)

it("[SIM27] the first line of a failure is the command that repeats it", () => {
  const folder = projectWith({ "app.ts": program(`throw new Error("no sum")`) })
  const found = distri(folder, "check --first-seed 5 --workers 2")
  assert.match(found.stdout, /^npx distri check --seed 5\n[^]*no sum/)
  const again = distri(folder, "check --seed 5")
  assert.deepEqual([again.stdout, again.status, found.status], [found.stdout, 1, 1])
}, 240_000)

it("[SIM54] begins with its coverage, and fails below the share of check.ts or the flag", () => {
  const folder = projectWith({
    "app.ts": program("").replace("Schema.Int", "Schema.Never"),
    "check.ts": "export const options = { seeds: [2], coverageMin: 0.9 }"
  })
  const { status, stderr, stdout } = distri(folder, "check")
  assert.match(stdout, /^0 of 0 calls succeeded, covering 0 of 1 services/)
  assert.include(stderr, "coverageMin is 0.9")
  assert.deepEqual([status, distri(folder, "check --coverage-min 0").status], [1, 0])
}, 240_000)

it.each([
  ["process.exit(0)", "1m", /Crashed: the program called process.exit\(0\)\n.*adding.*app.ts/],
  ["for (;;);", "5s", /Stuck: the program was still running after 5s.*\n.*adding.*app.ts/]
])(
  "[SIM28] a handler that runs %s fails its seed",
  (handler, timeout, says) => {
    const folder = projectWith({ "app.ts": program(handler) })
    const { status, stdout } = distri(folder, `check --seed 1 --seed-timeout ${timeout}`)
    assert.match(stdout, says)
    assert.strictEqual(status, 1)
  },
  120_000
)

it("[SIM29] the previous release gets this project's Distri and Effect, and the packages it lacks", () => {
  const folder = projectWith({
    "app.ts": program(""),
    "node_modules/lent/index.js": `module.exports = "lent"`,
    "node_modules/own/index.js": `module.exports = "new"`
  })
  const previous = folderWith({
    "app.ts": program(
      "",
      `import a from "lent"; import b from "own"; throw new Error(a + " " + b)`
    ),
    "node_modules/own/index.js": `module.exports = "old"`,
    "node_modules/effect/index.js": "",
    "node_modules/distri/index.js": ""
  })
  assert.include(distri(folder, `check --previous ${previous}`).stderr, "Error: lent old")
}, 120_000)
