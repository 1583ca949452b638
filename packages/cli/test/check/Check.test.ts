/** `distri check` as a user runs it. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { existsSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { runNode } from "../../../harness/runNode.ts"
import * as Thread from "../../src/check/Thread.ts"
import { folderWith, projectWith } from "./projects.ts"

const distri = (cwd: string, line: string, nodeFlags: ReadonlyArray<string> = []) =>
  runNode([...nodeFlags, join(import.meta.dirname, "../../src/bin.ts"), ...line.split(" ")], {
    cwd,
    env: { ...process.env, DISTRI_SECRET: undefined, NODE_ENV: undefined }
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

it("[SIM26] passes a correct program without a secret, and keeps its output out of the JSON", async () => {
  const secret = `import { DistriNode } from "distri/node"; DistriNode.secret(); console.log("hello")`
  const folder = projectWith({
    "app.ts": program("", secret),
    "check.ts": "export const options = { seeds: [4, 9] }"
  })
  const { status, stderr, stdout } = await distri(folder, "check --workers 1 --json")
  assert.strictEqual(status, 0, stderr + stdout)
  assert.deepInclude(JSON.parse(stdout), { passed: true, seeds: 2, files: ["check.ts", "app.ts"] })
})

it("[SIM27] the first line of a failure is the command that repeats it", async () => {
  const folder = projectWith({ "app.ts": program(`throw new Error("no sum")`) })
  const found = await distri(folder, "check --first-seed 5 --workers 2")
  assert.match(found.stdout, /^npx distri check --seed 5\n[^]*no sum/)
  const again = await distri(folder, "check --seed 5")
  assert.deepEqual([again.stdout, again.status, found.status], [found.stdout, 1, 1])
})

it("[SIM54] begins with its coverage, and fails below the share of check.ts or the flag", async () => {
  const folder = projectWith({
    "app.ts": program("").replace("Schema.Int", "Schema.Never"),
    "check.ts": "export const options = { seeds: [2], coverageMin: 0.9 }"
  })
  const { status, stderr, stdout } = await distri(folder, "check")
  assert.match(stdout, /^0 of 0 calls succeeded, covering 0 of 1 services/)
  assert.include(stderr, "coverageMin is 0.9")
  assert.deepEqual([status, (await distri(folder, "check --coverage-min 0")).status], [1, 0])
})

it("[SIM28] a handler that exits the process fails its seed", async () => {
  const { status, stdout } = await distri(
    projectWith({ "app.ts": program("process.exit(0)") }),
    "check --seed 1"
  )
  assert.match(stdout, /Crashed: the program called process.exit\(0\)\n.*adding.*app.ts/)
  assert.strictEqual(status, 1)
})

it("[SIM28] --seed-timeout limits a seed's real time, and progress is shown meanwhile", async () => {
  const folder = projectWith({ "app.ts": program("for (;;);") })
  // On a terminal, the first line of progress is due before the timeout.
  const terminal = ["--import", "data:text/javascript,process.stderr.isTTY=true"]
  const { status, stderr, stdout } = await distri(
    folder,
    "check --seed 1 --seed-timeout 1s",
    terminal
  )
  assert.include(stdout, "Stuck: the program was still running after 1s of real time")
  assert.match(
    stderr,
    /checking: 0 seeds of 1 done \(seed 1: .+ simulated, [\d,]+ events?, [\d,]+ checks?\)/
  )
  assert.strictEqual(status, 1)
})

it.live.each([
  ["never yields", program("for (;;);"), /\n.*adding.*app.ts/],
  [
    "yields, but never waits",
    program("for (let i = 0; i < 1e6; i++);").replace("}))", "}).pipe(Effect.forever))"),
    // The loop may be interrupted inside Effect, whose frames are left out.
    /--seed-timeout(\n.*app.ts.*)*$/
  ]
] as const)("[SIM28] without a timeout, a loop that %s is stuck", ([, source, place]) =>
  Effect.gen(function* () {
    const thread = yield* Thread.start({
      path: projectWith({ "app.ts": source }),
      from: undefined,
      previous: undefined,
      stallMaxMs: 3000,
      timeoutMs: Infinity,
      showsOutput: false
    })
    const lost = yield* Effect.flip(thread.check(2))
    assert.instanceOf(lost, Thread.ThreadLost)
    assert.include(lost.detail, "blocked for 3s without letting simulated time advance")
    assert.match(lost.detail, place)
    assert.isAbove(thread.progress.eventCount, 0)
    assert.isAbove(thread.progress.simulatedMs, 0)
  }).pipe(Effect.scoped)
)

it.live(
  "[SIM76] endless native work is stuck with its service's name, and its thread exits by itself",
  () =>
    Effect.gen(function* () {
      const work = `
      import { Threads } from "distri/node"
      import { access, writeFileSync } from "node:fs"
      process.on("exit", () => writeFileSync(import.meta.dirname + "/exited", ""))
      const work = () => access(import.meta.dirname + "/finish", (error) => error && work())`
      const source = program("work()", work).replace(
        "provide(add)",
        "provide(Threads.layer(import.meta.url, [Add], add))"
      )
      const path = projectWith({ "app.ts": source })
      yield* Effect.gen(function* () {
        const thread = yield* Thread.start({
          path,
          from: undefined,
          previous: undefined,
          stallMaxMs: 3000,
          timeoutMs: Infinity,
          showsOutput: false
        })
        const lost = yield* Effect.flip(thread.check(2))
        assert.instanceOf(lost, Thread.ThreadLost)
        assert.include(lost.detail, "native work of the threaded handler of Add")
        writeFileSync(join(path, "finish"), "")
      }).pipe(Effect.scoped)
      assert.isTrue(existsSync(join(path, "exited")))
    })
)

it("[SIM29] the previous release gets this project's Distri and Effect, and the packages it lacks", async () => {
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
  assert.include((await distri(folder, `check --previous ${previous}`)).stderr, "Error: lent old")
})
