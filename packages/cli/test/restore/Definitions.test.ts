// @module-tag long
import { Collection } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { newFolder } from "../../../harness/newFolder.ts"
import { startNode } from "../inProcess.ts"

const document = Schema.Struct({ _id: Schema.String, code: Schema.String })
const unique = { indexes: [{ name: "code", keys: ["code"], unique: true }] } as const

/** Returns the command that restores these notes, which had neither an index nor a limit. */
const backUp = Effect.fnUntraced(function* (...codes: Array<string>) {
  const [{ succeed }, file] = [yield* startNode(), `${yield* newFolder}/backup`]
  const stdin = codes.map((code, at) => JSON.stringify({ _id: `n${at}`, code })).join("\n")
  yield* Effect.andThen(succeed("db import notes -", { stdin }), succeed(`backup ${file}`))
  return `restore ${file}`
})

it.live("[BK36] a backup that does not fit is refused before any delete, also in a dry run", () =>
  Effect.gen(function* () {
    const restore = yield* backUp("x".repeat(600), "x".repeat(600))
    for (const [options, words] of [
      [unique, "unique index"],
      [{ documentsMax: 1 }, "raise documentsMax"],
      [{ bytesMax: 1000 }, "raise bytesMax"]
    ] as const) {
      const collections = [Collection.make("notes", { document, ...options })]
      const { error, succeed, text } = yield* startNode({ collections })
      yield* succeed(`db add notes {"_id":"newer","code":"a"}`)
      for (const flags of ["--all --drop", "--all --drop --dry-run"])
        assert.include(yield* error(`${restore} ${flags}`), words)
      assert.include(yield* text("db find notes"), "newer")
    }
  })
)

it.live("[BK5] a missing collection that the program lists gets its declared definition", () =>
  Effect.gen(function* () {
    const restore = yield* backUp("a")
    const collections = [Collection.make("notes", { document, ...unique })]
    const { error, succeed } = yield* startNode({ collections })
    for (const flags of ["--all", "--all --drop", "--collection notes --filter {} --yes"]) {
      yield* succeed("db drop notes --yes")
      yield* succeed(`${restore} ${flags}`)
      assert.include(yield* error(`db add notes {"code":"a"} --unchecked`), "unique index", flags)
    }
  })
)
