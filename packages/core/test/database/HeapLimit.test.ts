/** Tests that the database stays within its share of the heap. */
import { assert, it } from "@effect/vitest"
import { cachedBytes } from "@distri/database/node/replica/vectorCache"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import { writer } from "./nodes.ts"

const collection = "a"
const text = { text: "x".repeat(30_000) }

/** A database that may take 1 MiB of heap. */
const small = Effect.gen(function* () {
  const process = { spare: { bytes: Infinity }, collections: 0 }
  const memory = {
    heapBytes: 16 * 1024 * 1024,
    spare: () => process.spare,
    collect: () => void process.collections++
  }
  const { documents } = (yield* writer({ memory })).database
  const { count, execute } = documents
  yield* execute({ _tag: "CreateCollection", collection })
  return {
    documents,
    process,
    remove: (limit: number) => execute({ _tag: "DeleteDocuments", collection, filter: {}, limit }),
    /** How many documents there are when the database is full. */
    fill: (document: Fields) =>
      execute({ _tag: "AddDocument", collection, document }).pipe(
        Effect.replicateEffect(100),
        Effect.catchTag("DatabaseFull", () => Effect.void),
        Effect.andThen(count(collection))
      )
  }
})

it.effect.each<readonly [string, Fields, number]>([
  ["30 kB of text", text, 35],
  ["3 kB of empty objects", { list: Array.from({ length: 1000 }, () => ({})) }, 17]
])(
  "[LI5] documents of %s fill the heap's share, and a delete makes room at once",
  ([, document, fit]) =>
    Effect.gen(function* () {
      const { fill, remove } = yield* small
      assert.strictEqual(yield* fill(document), fit)
      yield* remove(3)
      assert.strictEqual(yield* fill(document), fit)
    })
)

it.effect("[LI5] the database takes no more than the process has to spare", () =>
  Effect.gen(function* () {
    const { fill, process, remove } = yield* small
    process.spare = { bytes: 100_000 }
    assert.strictEqual(yield* fill(text), 4)
    assert.strictEqual(process.collections, 1)
    process.spare = { bytes: -1_000_000 }
    yield* remove(2)
    assert.isAtLeast(yield* fill(text), 4)
    process.spare = { bytes: 1e9 }
    assert.strictEqual(yield* fill(text), 35)
  })
)

it.effect("[VE12] the vector cache is at most as large as the database may be", () =>
  Effect.gen(function* () {
    const { count, execute } = (yield* small).documents
    const [paths, vector] = [["a", "b", "c"], new Uint8Array(4096).fill(1)]
    for (const path of paths) {
      const index = { name: path, keys: [path, "v.$vector"] }
      yield* execute({ _tag: "CreateIndex", collection, index })
    }
    const document = { a: 1, b: 1, c: 1, v: vector }
    yield* Effect.replicateEffect(execute({ _tag: "AddDocument", collection, document }), 180)
    const bytesMax = Math.max(cachedBytes(), 1024 * 1024)
    for (const path of paths) {
      const filter = { [path]: 1, $near: { field: "v", vector, minScore: 0.5 } }
      assert.strictEqual(yield* count(collection, filter), 180)
    }
    assert.isAtMost(cachedBytes(), bytesMax)
  })
)
