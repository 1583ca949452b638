// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { fileURLToPath } from "node:url"
import * as ProgramProcess from "../../harness/ProgramProcess.ts"

it.live("[CL29] an unhandled rejection fails only the request that caused it", () =>
  Effect.gen(function* () {
    const messages: Array<unknown> = []
    const { ended } = yield* ProgramProcess.start({
      file: fileURLToPath(new URL("forgetsAwait.ts", import.meta.url)),
      args: [],
      onMessage: (message) => void messages.push(message)
    })
    assert.strictEqual(yield* ended, "status 0")
    assert.deepStrictEqual(messages, [{ broken: "ServiceFailed", good: "small good.png" }])
  }).pipe(Effect.scoped)
)
