/** One process under `distri dev`, with a small program in the place of a node. */
import { assert, it } from "@effect/vitest"
import { Effect, Queue } from "effect"
import * as fs from "node:fs"
import { join } from "node:path"
import { newFolder } from "../../harness/newFolder.ts"
import { ProgramProcess } from "../src/dev/ProgramProcess.ts"

/** Returns once the supervisor has had the program's first line. */
const start = Effect.fnUntraced(function* (code: string) {
  const lines = yield* Queue.unbounded<string>()
  const args = [
    "--input-type=module",
    "--eval",
    `${code}; console.log("started"); setInterval(() => {}, 1000)`
  ]
  const child = yield* Effect.acquireRelease(
    Effect.sync(() => new ProgramProcess(args, {}, (line) => Queue.offerUnsafe(lines, line))),
    (each) => each.stop(0)
  )
  assert.equal(yield* Queue.take(lines), "started")
  return child
})

it.live(
  "[CM9] on Windows, a program hears SIGTERM without a signal, and ends if it does not listen",
  () =>
    Effect.gen(function* () {
      const draining = yield* start(`process.on("SIGTERM", () => process.exit(7))`)
      assert.equal(yield* draining.stop(30_000, "win32"), 7)
      assert.equal(yield* (yield* start("")).stop(30_000, "win32"), 143)
    })
)

it.live("[CM9] a change of an env file that the program has loaded makes it outdated", () =>
  Effect.gen(function* () {
    const file = join(yield* newFolder, "settings")
    fs.writeFileSync(file, "A=1")
    const child = yield* start(
      `import { loadEnvFile } from "node:process"; loadEnvFile(${JSON.stringify(file)})`
    )
    // All its reports have arrived once it has exited.
    yield* child.stop(30_000, "win32")
    assert.isUndefined(child.changedFile())
    fs.writeFileSync(file, "A=22")
    assert.equal(child.changedFile(), file)
  })
)
