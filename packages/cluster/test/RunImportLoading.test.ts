// @module-tag long
import { assert, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"

/** Starts a runner in a process of its own, and prints whether that has loaded the import. */
const program = (names: ReadonlyArray<string>) => `
  import { registerHooks } from "node:module"
  let isLoaded = false
  registerHooks({ load: (url, context, next) => ((isLoaded ||= url.includes("runImport/importRuns")), next(url, context)) })
  const { Effect, Layer } = await import("effect")
  const { makeCloud } = await import("./runners.ts")
  const { load, read } = await import("./import/stored.ts")
  const starting = Effect.flatMap(makeCloud(), ({ deploy, run }) =>
    Effect.andThen(run(Effect.forEach(${JSON.stringify(names)}.map(read), load)), deploy(Layer.empty)))
  await Effect.runPromise(Effect.scoped(starting))
  console.log(isLoaded)
  process.exit()`

it.each([
  [[], "false"],
  [["unreadable"], "true"]
])("[WF44] with the old runs %j, a runner loads the import: %s", (names, expected) => {
  const args = ["--input-type=module", "--eval", program(names)]
  const output = execFileSync(process.execPath, args, {
    cwd: import.meta.dirname,
    encoding: "utf8"
  })
  assert.equal(output.trim(), expected)
})
