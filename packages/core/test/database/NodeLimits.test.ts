/** Tests the `databaseLimits` option of `CloudNode`. */
import { assert } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { Base, startClient, startNode } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import { onPostgres } from "../../../harness/tags.ts"

const collection = "a"
const add = { _tag: "AddDocument", collection, document: { text: "x".repeat(1000) } } as const

for (const databaseLimits of [{ maxDocuments: 2 }, { maxBytes: 2000 }])
  onPostgres(simulated)(
    `a node with ${JSON.stringify(databaseLimits)} rejects the third document`,
    () =>
      Effect.gen(function* () {
        yield* startNode(7401, [], { databaseLimits })
        const { execute } = (yield* startClient([7401])).documents
        yield* execute({ _tag: "CreateCollection", collection })
        yield* execute(add)
        yield* execute(add)
        assert.strictEqual((yield* Effect.flip(execute(add)))._tag, "DatabaseFull")
      }).pipe(Effect.scoped, Effect.provide(Base))
  )

simulated("[TX12] `maxBytes` counts an index on $words as it is packed", () =>
  Effect.gen(function* () {
    yield* startNode(7401, [], { databaseLimits: { maxBytes: 2000 } })
    const { execute } = (yield* startClient([7401])).documents
    const indexes = [{ name: "search", keys: ["text.$words"] }]
    yield* execute({ _tag: "CreateCollection", collection, indexes })
    // 400 bytes of text, and 100 entries, whose keys would take 3,000.
    const document = { text: Array.from({ length: 100 }, (_, n) => `w${n}`).join(" ") }
    yield* execute({ ...add, document })
    yield* execute({ ...add, document })
    const refused = yield* Effect.flip(execute({ ...add, document }))
    assert(refused._tag === "DatabaseFull")
    assert.closeTo(refused.bytes, 2 * (400 + 8 * 100), 100)
  }).pipe(Effect.scoped, Effect.provide(Base))
)

simulated("a node does not start with a limit that is not a positive integer", () =>
  Effect.gen(function* () {
    const start = startNode(7401, [], { databaseLimits: { maxBytes: Number.NaN } })
    const cause = yield* Effect.flip(Effect.sandbox(start))
    assert.include(Cause.pretty(cause), '["databaseLimits"]["maxBytes"]')
  }).pipe(Effect.scoped, Effect.provide(Base))
)
