// @module-tag long
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { newFolder } from "../../harness/newFolder.ts"
import { commands, startNode } from "./inProcess.ts"

it.live(
  "[BK17] recover compares no versions of different clouds, even if their nodes share a name",
  () =>
    Effect.gen(function* () {
      const recover = `recover ${yield* newFolder}/rescued.backup --force`
      const [old, other] = yield* Effect.all([startNode(), startNode()], { concurrency: 2 })
      const both = commands(`--address ${old.address},${other.address}`)
      yield* old.text("db import precious", { stdin: '{"n":1}' })
      assert.include(yield* both.text(recover), `another log: ${other.address}`)
      for (const n of [1, 2]) yield* other.text("db import unrelated", { stdin: `{"n":${n}}` })
      assert.match(yield* both.error(recover), /different clouds.*--node[^]*precious/)
      const [saved] = yield* both.json(`${recover} --node ${old.address}`)
      assert.deepStrictEqual(saved.collections, [{ name: "precious", documents: 1 }])
    })
)
