/** A process for Shutdown.test.ts: its graceful shutdown would take a minute, and it reports each step. */
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import { DistriNode } from "../src/index.ts"

const program = Effect.gen(function* () {
  yield* Effect.addFinalizer(() =>
    Effect.andThen(
      Effect.sync(() => process.send!("ending")),
      Effect.sleep("1 minute")
    )
  )
  process.send!("ready")
  const speak = Effect.andThen(Console.log("x".repeat(1000)), Effect.sleep("1 millis"))
  yield* Effect.forever(
    Effect.andThen(
      speak,
      Effect.sync(() => process.send!("said"))
    )
  )
})

DistriNode.runMain(Effect.scoped(program))
