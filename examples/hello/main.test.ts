// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { runScript, startScript } from "../../packages/harness/ProgramProcess.ts"

it.live("a node and a client print what the README promises, and the node stops on SIGTERM", () =>
  Effect.gen(function* () {
    const node = yield* startScript([`${import.meta.dirname}/node.ts`, "127.0.0.1:0"])
    const [, address] = yield* Effect.promise(() => node.printed(/^ready on (.+)\n/))
    const client = yield* runScript(`${import.meta.dirname}/client.ts`, address!)
    const printed = client.stdout.split("\n")
    assert.deepStrictEqual(printed.slice(0, 2), ["HELLO", '"BYTES"'])
    assert.include(printed[2], `${address} (ready`)
    assert.strictEqual(client.status, 0)
    node.process.kill("SIGTERM")
    assert.strictEqual((yield* Effect.promise(() => node.ended)).status, 0)
  })
)
