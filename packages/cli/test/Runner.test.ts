/** Reloads in real processes, with a small `serve` in a linked package in the place of Distri's. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as fs from "node:fs"
import { dirname, join } from "node:path"
import { newFolder } from "../../harness/newFolder.ts"
import { long } from "../../harness/tags.ts"
import { until } from "../src/dev/cloudState.ts"
import { Runner } from "../src/dev/Runner.ts"

long(it.live)("[DA19] imports the project's modules again, of every kind, and no package", () =>
  Effect.gen(function* () {
    const { runner, save } = yield* project()
    const main = `import { a } from "./a.ts"; import b from "./b.json" with { type: "json" }; import c from "./c.cjs"
      serve(async () => [a, b, c, (await import("./e.js")).default, new Error().stack.includes(".js?")].join())`
    assert.strictEqual(yield* save({ ...modules(1), "main.js": main }), "load 1: 1,1,1,1,false")
    const { pid } = runner.process!
    assert.strictEqual(yield* save(modules(2)), "load 2: 2,2,2,2,false")
    assert.strictEqual(runner.process!.pid, pid)
    assert.isUndefined(runner.changedFile())
    // The first import finds the file half written.
    const rest = JSON.stringify(`import { serve } from "../cli/src/serve.js"; serve(() => 3)`)
    const half = `process.getBuiltinModule("fs").writeFileSync(import.meta.filename, ${rest})`
    assert.strictEqual(yield* save({ "main.js": half }), "load 3: 3")
  }).pipe(Effect.scoped)
)

long(it.live)(
  "[DA19] a change of a linked package, or of a module that is required, takes a new process",
  () =>
    Effect.gen(function* () {
      const { save } = yield* project()
      yield* save({ "main.js": `serve(() => "a")` })
      assert.strictEqual(yield* save({ "../cli/src/serve.js": `${serveSource}\n` }), "load 1: a")
      const main = `import { createRequire } from "node:module"
      const { a } = createRequire(import.meta.url)("./a.js"); serve(() => a)`
      yield* save({ "main.js": main, "a.js": "export const a = 1" })
      assert.strictEqual(yield* save({ "a.js": "export const a = 2" }), "load 1: 2")
      const passesOn = {
        "c.cjs": `module.exports = require("./d.cjs")`,
        "d.cjs": "module.exports = 1"
      }
      yield* save({ "main.js": `import c from "./c.cjs"; serve(() => c)`, ...passesOn })
      assert.match(yield* save({ "d.cjs": "module.exports = 2" }), /: 2$/)
    }).pipe(Effect.scoped)
)

long(it.live)(
  "[DA19] a save during a reload is not lost, and a process that has grown is replaced",
  () =>
    Effect.gen(function* () {
      const { runner, save } = yield* project(-Infinity)
      yield* save({ "main.js": `serve(() => 1)` })
      const savesAgain = `import { writeFileSync } from "node:fs"; import a from "./a.js"
      serve(() => (a === 1 && writeFileSync(import.meta.dirname + "/a.js", "export default 22"), a))`
      assert.strictEqual(
        yield* save({ "main.js": savesAgain, "a.js": "export default 1" }),
        "load 2: 1"
      )
      assert.match(runner.changedFile()!, /a\.js$/)
      const grown = runner.process!
      yield* until(() => runner.isDue)
      assert.match(yield* save({}), /: 22$/)
      assert.isFalse(grown.isAlive)
    }).pipe(Effect.scoped)
)

it.live("[DA20] ends the timers and listeners of the old program, and of one that has failed", () =>
  Effect.gen(function* () {
    const { save } = yield* project()
    yield* save({ "main.js": withTimers("") })
    yield* save({ "main.js": withTimers("throw 1") })
    yield* save({ "main.js": withTimers("") })
    assert.include(
      yield* save({ "main.js": withTimers(" ") }),
      "load 3: undefined after 00001111,2"
    )
  }).pipe(Effect.scoped)
)

long(
  it.live.each([
    ["a server", `process.getBuiltinModule("net").createServer().listen(0, "127.0.0.1")`],
    ["a timer", `(await import("../cli/src/serve.js")).poll()`]
  ])
)("[DA20] replaces a process in which %s outlives the program", ([name, code]) =>
  Effect.gen(function* () {
    const { lines, save } = yield* project()
    yield* save({ "main.js": `${code}; serve(() => 1)` })
    assert.strictEqual(yield* save({ "main.js": `serve(() => 2)` }), "load 1: 2")
    assert.include(lines.join(), `a process restart, because the program has ${name} outside`)
  }).pipe(Effect.scoped)
)

long(it.live)(
  "[DA21] a program that does not start leaves the old one, and the error says where",
  () =>
    Effect.gen(function* () {
      const { runner, save } = yield* project()
      const main = `import a from "./a.ts"; import "./b.js"; serve(a)`
      const good = { "main.js": main, "a.ts": "export default () => 1", "b.js": "" }
      assert.match(
        yield* save({ "main.js": main }),
        /when the program changes[^]*Cannot find module/
      )
      yield* save(good)
      const { pid } = runner.process!
      for (const [file, code, error] of [
        ["a.ts", "\nexport default (", /a\.ts:2\n/],
        ["b.js", "\n\nlet let", /b\.js:3\n/],
        ["b.js", "undeclared", /undeclared is not defined\n +at .*b\.js:1:1$/],
        ["a.ts", "export default () => missing", /missing is not defined\n +at .*a\.ts:1:\d+\)$/]
      ] as const) {
        const text = yield* save({ ...good, [file]: code })
        assert.match(text, error)
        assert.include(text, "The previous version is still running")
        assert.deepStrictEqual([runner.process!.pid, runner.url?.port], [pid, "1"])
        assert.isUndefined(runner.changedFile())
      }
      // In a new process too.
      assert.include(yield* save({ "../cli/src/serve.js": `${serveSource}\n` }), "still running")
      assert.deepStrictEqual([runner.process!.pid, runner.url?.port], [pid, "1"])
      assert.strictEqual(yield* save(good), "load 1: 1")
    }).pipe(Effect.scoped)
)

long(it.live)("[DA21] a program without serve gets a new process, once it compiles", () =>
  Effect.gen(function* () {
    const { lines, runner, save, write } = yield* project()
    const run = (code: string) => (
      write("main.js", `${code}; setInterval(() => {}, 1e6)`),
      save({})
    )
    yield* run("console.log('runs')")
    yield* until(() => lines.includes("runs"))
    const first = runner.process!
    assert.include(yield* run("let let"), "SyntaxError")
    assert.isTrue(first.isAlive)
    yield* run("console.log('is main:', import.meta.main)")
    assert.isFalse(first.isAlive)
    yield* until(() => lines.includes("is main: true"))
  }).pipe(Effect.scoped)
)

const modules = (n: number) => ({
  "a.ts": `export const a: number = ${n}`,
  "b.json": `${n}`,
  "c.cjs": `module.exports = Number(require("./d.cjs"))`,
  "d.cjs": `module.exports = ${n}`,
  "e.js": `export default ${n}`
})

const withTimers = (end: string) => `
  ;(globalThis.timers ??= []).push(setInterval(() => {}, 1e6), setTimeout(() => {}, 1e6).unref())
  process.on("custom", () => {}); ${end}
  serve(() => {}, () => [timers.map((timer) => +!timer._destroyed).join(""), process.listenerCount("custom")])`

/** Counts its calls, and prints what the program's functions return when it starts. */
const serveSource = `let loads = 0
export const poll = () => setInterval(() => {}, 1e6).unref()
export const serve = (run, more) => {
  const load = ++loads
  const start = async () => {
    const said = "load " + load + ": " + await run() + (more ? " after " + more() : "")
    return { url: "http://127.0.0.1:1/#" + encodeURIComponent(said) }
  }
  globalThis[Symbol.for("@distri/cli/dev/offer")]({
    start: () => start().catch((error) => ({ error: error.stack })),
    stop: async () => {}
  })
}`

const project = Effect.fnUntraced(function* (growthMaxBytes = Infinity) {
  const folder = join(yield* newFolder, "project (1)")
  const write = (file: string, code: string) => {
    fs.mkdirSync(dirname(join(folder, file)), { recursive: true })
    fs.writeFileSync(join(folder, "draft"), code)
    fs.renameSync(join(folder, "draft"), join(folder, file))
  }
  for (const file of ["package.json", "../cli/package.json"]) write(file, `{ "type": "module" }`)
  write("../cli/src/serve.js", serveSource)
  const lines: Array<string> = []
  const runner = new Runner({
    name: "node",
    main: join(folder, "main.js"),
    env: {},
    scope: yield* Effect.scope,
    log: (_, line) => lines.push(line),
    onExit: () => {},
    growthMaxBytes
  })
  yield* Effect.addFinalizer(() => runner.stop(0))
  /** Returns what the program has said at its start, or why it has failed. */
  const save = Effect.fnUntraced(function* (files: Readonly<Record<string, string>>) {
    const head = `import { serve } from "../cli/src/serve.js";`
    for (const [file, code] of Object.entries(files))
      write(file, file === "main.js" ? head + code : code)
    yield* runner.update()
    yield* until(() => !runner.isUpdating)
    return runner.rejection?.text ?? decodeURIComponent(runner.url?.hash.slice(1) ?? "")
  })
  return { lines, runner, save, write }
})
