/** A program for `Flags.test.ts`. It makes one call to a worker process, and prints the log line with its argument, or the worker's flags. */
import * as Effect from "effect/Effect"
import { start } from "./unrulyNode.ts"

await Effect.gen(function* () {
  const { act, logged } = yield* start("process")
  yield* act("flags")
  process.stdout.write(yield* logged(process.argv[2] ?? "flags:"))
}).pipe(Effect.scoped, Effect.runPromise)
