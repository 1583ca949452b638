import { assert } from "@effect/vitest"
import { Effect, Schema, SchemaGetter, Stream } from "effect"
import { long } from "../../../harness/tags.ts"
import { inBatches, sendBatch } from "../../src/operator/bulkEditing.ts"
import { Collection } from "../../src/index.ts"
import { test } from "../functions/mutations.ts"

const collection = "products"
const update = (id: string, changes: {}) =>
  ({ _tag: "UpdateDocument", collection, id, ...changes }) as const

/** Runs whenever a node decodes the document "hot", and so between a mutation's read and its commit. */
let rival: Effect.Effect<unknown> = Effect.void
const name = Schema.String.pipe(
  Schema.decode({
    decode: SchemaGetter.transformEffect((text) =>
      Effect.as(text === "hot" ? rival : Effect.void, text)
    ),
    encode: SchemaGetter.passthrough()
  })
)
const Products = Collection.make(collection, {
  document: Schema.Struct({ _id: Schema.String, name, price: Schema.Int, sold: Schema.Int })
})

long(test)(
  "[CM30] an import names the document whose direct writes starve it",
  function* ({ client }) {
    const [products, ids] = [client.collection(Products), ["cold", "hot"]]
    yield* products.create
    for (const _id of ids) yield* products.add({ _id, name: _id, price: 1, sold: 0 })
    const sell = Effect.delay(
      client.documents.execute(update("hot", { inc: { sold: 1 } })),
      "20 millis"
    )
    rival = Effect.setContext(Effect.orDie(sell), yield* Effect.context<never>())
    const load = {
      _tag: "Load",
      collection,
      origin: "import",
      onConflict: "replace",
      awaited: []
    } as const
    const importing = inBatches(
      ids.map((id) => update(id, { set: { price: 2 } })),
      (operations) => sendBatch(client, { ...load, operations }, false)
    )
    const { message } = yield* Effect.flip(Stream.runDrain(importing))
    rival = Effect.void
    assert.include(message, 'other writes keep changing "hot"')
    assert.equal(yield* products.count({ price: 2 }), 1)
  },
  { collections: [Products] }
)
