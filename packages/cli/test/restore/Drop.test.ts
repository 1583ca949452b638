/** `--drop` never empties a collection, and must still end exactly as the backup. */
// @module-tag long
import { Backup, type CloudNodeOptions, Collection, Database } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Schema, Stream } from "effect"
import { readFileSync } from "node:fs"
import { newFolder } from "../../../harness/newFolder.ts"
import { startNode } from "../inProcess.ts"

const document = Schema.Struct({ _id: Schema.String, code: Schema.Int, text: Schema.String })
const indexes = [{ name: "code", keys: ["code"], unique: true }] as const
const modes = [
  "--all --drop",
  "--collection a --collection z --drop",
  "--all --filter {} --drop --yes"
]

const rows = (length: number, rowAt: (at: number) => object = () => ({})) =>
  Array.from({ length }, (_, at) => ({ _id: `n${at}`, code: at, text: "", ...rowAt(at) }))

type Contents = Record<"a" | "z", ReadonlyArray<object>>

const start = Effect.fnUntraced(function* (
  options: object,
  backup: Contents,
  ofNode: Partial<CloudNodeOptions> = {}
) {
  const collections = ["a", "z"].map((name) => Collection.make(name, { document, ...options }))
  const node = yield* startNode({ collections, ...ofNode })
  const { documents } = Context.get(node.context, Database)
  const store = Effect.fnUntraced(function* (contents: Contents) {
    for (const collection of ["a", "z"])
      yield* documents.execute({ _tag: "DeleteDocuments", collection, filter: {} })
    for (const [name, all] of Object.entries(contents).filter(([, { length }]) => length > 0))
      yield* node.succeed(`db import ${name} - --unchecked`, {
        stdin: all.map((each) => JSON.stringify(each)).join("\n")
      })
  })
  const file = `${yield* newFolder}/backup`
  yield* Effect.andThen(store(backup), node.succeed(`backup ${file}`))
  const read = Effect.forEach(["a", "z"], (collection) =>
    Effect.map(documents.read({ collection }, { limit: 1000 }), ({ found }) =>
      found.map((each) => each.document)
    )
  )
  const wanted = yield* read
  const restore = Effect.fnUntraced(function* (flags: string) {
    yield* node.succeed(`restore ${file} ${flags}`)
    assert.deepEqual(yield* read, wanted, flags)
  })
  const restoreFrom = (contents: Contents) =>
    Effect.forEach(modes, (flags) => Effect.andThen(store(contents), restore(flags)))
  return { ...node, documents, file, store, read, restore, restoreFrom }
})

it.live("[BK34] --drop reports what it has deleted", () =>
  Effect.gen(function* () {
    const { file, json, store } = yield* start({}, { a: rows(2), z: rows(1) })
    yield* store({ a: rows(5), z: [] })
    const results = yield* json(`restore ${file} --all --drop`)
    assert.deepEqual(
      results.map(({ added, deleted }) => [added, deleted]),
      [
        [0, 3],
        [1, 0]
      ]
    )
  })
)

/** One circle of 120, which takes two batches. In `z`, a pair has swapped, and a newer document has taken a key. */
const swapped = {
  a: rows(120, (at) => ({ code: (at + 1) % 120 })),
  z: rows(3, (at) => (at < 2 ? { code: 1 - at } : { _id: "newer" }))
}

it.live("[BK34] --drop undoes swaps of unique keys at documentsMax", () =>
  Effect.flatMap(start({ indexes, documentsMax: 120 }, { a: rows(120), z: rows(3) }), (it) =>
    Effect.andThen(
      it.restoreFrom(swapped),
      it.restoreFrom({ a: rows(120, (at) => ({ _id: `m${at}` })), z: [] })
    )
  )
)

const text = "x".repeat(1000)
const growing = (isLarge: (at: number) => boolean) =>
  rows(120, (at) => (isLarge(at) ? { text } : {}))

it.live("[BK34] --drop moves bytes between the documents of a collection at bytesMax", () =>
  Effect.flatMap(start({ bytesMax: 26_000 }, { a: growing((at) => at < 20), z: [] }), (it) =>
    it.restoreFrom({ a: growing((at) => at >= 80 && at < 100), z: [] })
  )
)

it.live("[BK38] in a nearly full database, --drop uses the room that it frees later", () =>
  Effect.gen(function* () {
    const backup = { a: growing((at) => at < 80), z: rows(120) }
    const { restoreFrom } = yield* start({}, backup, { databaseLimits: { maxBytes: 120_000 } })
    yield* restoreFrom({ a: [], z: rows(80, (at) => ({ _id: `m${at}`, text })) })
    yield* restoreFrom({ a: [], z: growing((at) => at < 80) })
  })
)

it.live("[BK9] a repeat completes a restore that has ended after any of its writes", () =>
  Effect.gen(function* () {
    const node = yield* start({ indexes, documentsMax: 120 }, { a: rows(120), z: rows(3) })
    const { collections } = yield* Backup.read(Stream.make(readFileSync(node.file)))
    for (let [writes, isDone] = [1, false]; !isDone; writes++) {
      yield* node.store(swapped)
      let left = writes
      const execute: typeof node.documents.execute = (...request) =>
        Effect.suspend(() =>
          left-- > 0 ? node.documents.execute(...request) : Effect.die("killed")
        )
      const restoring = Backup.restore({ ...node.documents, execute }, collections, { drop: true })
      isDone = (yield* Effect.exit(restoring))._tag === "Success"
      assert.isTrue(isDone ? writes > 5 : left < 0)
      yield* node.restore(modes[writes % modes.length]!)
    }
  })
)

it.live("[BK36] refuses a limit that the restored and the other documents exceed together", () =>
  Effect.gen(function* () {
    for (const limit of [{ documentsMax: 150 }, { bytesMax: 150_000 }]) {
      const backup = { a: rows(120, () => ({ text })), z: [] }
      const { error, file, store, read } = yield* start(limit, backup)
      yield* store({ a: rows(40, (at) => ({ _id: `m${at}`, text })), z: [] })
      for (const flags of ["--on-conflict keep", "--on-conflict replace", "--filter {}"])
        for (const last of ["--dry-run", "--yes"])
          assert.match(yield* error(`restore ${file} --all ${flags} ${last}`), /restored; raise/)
      assert.lengthOf((yield* read)[0]!, 40)
    }
  })
)
