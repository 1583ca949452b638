// @module-tag long
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { startNode } from "./inProcess.ts"

it.live("distri refuse says when no node of that name is connected", () =>
  Effect.gen(function* () {
    const { address, json, succeed } = yield* startNode({ name: "a" })
    yield* startNode({ name: "b", seeds: [address] })
    assert.include(yield* succeed("refuse node/bb"), {
      stdout: 'node/bb is refused, until "distri allow node/bb"',
      stderr: "node/bb is not connected; connected are node/a, node/b"
    })
    assert.deepStrictEqual(yield* json("refused"), [{ name: "node/bb", refused: true }])
    assert.include(yield* succeed("refuse node/b"), {
      stdout: 'node/b is refused, until "distri allow node/b"',
      stderr: ""
    })
  })
)
