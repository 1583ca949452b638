/** A program for `Flags.test.ts`. It makes one call to a worker process, and prints the log up to the worker's flags. */
import * as Effect from "effect/Effect"
import { start } from "./unrulyNode.ts"

await Effect.gen(function* () {
  const { act, logged } = yield* start("process")
  yield* act("flags")
  const print = Effect.tap(logged(""), (line) => Effect.sync(() => process.stdout.write(line)))
  yield* Effect.repeat(print, { until: (line) => line.includes("flags:") })
}).pipe(Effect.scoped, Effect.runPromise)
