// @module-tag long
import { assert, it } from "@effect/vitest"
import { execFileSync } from "node:child_process"

/** Starts a runner in a process of its own, and prints whether that has loaded the engine of 0.1.0. */
const program = (language: number | undefined) => `
  import { registerHooks } from "node:module"
  let isLoaded = false
  registerHooks({ load: (url, context, next) => ((isLoaded ||= url.includes("cluster/src/internal/legacy/")), next(url, context)) })
  const { Effect, Layer } = await import("effect")
  const { makeCloud } = await import("./runners.ts")
  const starting = Effect.flatMap(makeCloud({ language: ${language} }), ({ deploy }) => deploy(Layer.empty))
  await Effect.runPromise(Effect.scoped(starting))
  console.log(isLoaded)
  process.exit()`

it.each([
  [undefined, "false"],
  [3, "true"]
])(
  "[WF44] with the language %s, a new cloud loads the engine of 0.1.0: %s",
  (language, expected) => {
    const args = ["--input-type=module", "--eval", program(language)]
    const output = execFileSync(process.execPath, args, {
      cwd: import.meta.dirname,
      encoding: "utf8"
    })
    assert.equal(output.trim(), expected)
  }
)
