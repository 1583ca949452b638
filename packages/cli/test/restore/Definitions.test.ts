// @module-tag long
import { Backup, Client, Collection, Database } from "@distri/core"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Schema, Stream } from "effect"
import { readFileSync } from "node:fs"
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

it.live("[BK5] Backup.restore gives it that definition too, and checks the backup against it", () =>
  Effect.gen(function* () {
    const read = Effect.fnUntraced(function* (...codes: Array<string>) {
      const file = (yield* backUp(...codes)).slice("restore ".length)
      return (yield* Backup.read(Stream.make(readFileSync(file)))).collections
    })
    const [valid, invalid] = [yield* read("a"), yield* read("a", "a")]
    const collections = [Collection.make("notes", { document, ...unique })]
    const { address, context, succeed } = yield* startNode({ collections })
    const check = Effect.fnUntraced(function* ({ documents }: Database["Service"]) {
      yield* succeed("db drop notes --yes")
      const { message } = yield* Effect.flip(Backup.restore(documents, invalid))
      assert.match(message, /unique index .* nothing was restored/)
      yield* succeed("db drop notes --yes")
      assert.isTrue((yield* Backup.restore(documents, valid))[0]!.created)
      assert.deepEqual(yield* documents.describe("notes"), unique)
    })
    yield* check(Context.get(context, Database))
    yield* Client.use((client) => check(client as never)).pipe(
      Effect.provide(Client.layer({ seeds: [address] })),
      Effect.provide(DistriNode.layer)
    )
  })
)

it.live("[BK36] a backup that does not fit into the database is refused before any write", () =>
  Effect.gen(function* () {
    const restore = yield* backUp(...Array.from({ length: 300 }, () => "x".repeat(500)))
    for (const databaseLimits of [{ maxDocuments: 150 }, { maxBytes: 80_000 }]) {
      const collections = [Collection.make("notes", { document })]
      const { error, succeed, text } = yield* startNode({ collections, databaseLimits })
      yield* succeed(`db add notes {"_id":"newer","code":"a"}`)
      for (const flags of ["--drop", "--on-conflict keep", "--filter {}"])
        for (const last of ["--dry-run", "--yes"])
          assert.include(
            yield* error(`${restore} --all ${flags} ${last}`),
            `raise databaseLimits.${Object.keys(databaseLimits)}`
          )
      assert.equal(yield* text("db find notes --count"), "1")
    }
  })
)
