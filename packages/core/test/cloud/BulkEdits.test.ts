/** An operator's batches, while nodes fail. */
// @module-tag long
import * as Packed from "@distri/store/value/Packed"
import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { EditDocuments } from "@distri/features/admin/services/BulkEditServices"
import { Collection } from "../../src/index.ts"
import { test } from "../functions/mutations.ts"

class Stock extends Collection.make("stock", {
  document: Schema.Struct({ _id: Schema.String, count: Schema.Int })
}) {}

test(
  "[DA44] a batch takes effect once, also if another node gets its retry",
  function* ({ client, nodes }) {
    yield* client.collection(Stock).add({ count: 0 })
    const update = { _tag: "UpdateDocuments", collection: "stock", filter: {}, inc: { count: 1 } }
    const request = { edit: Packed.encode(update), isDryRun: false }
    const send = client.call(EditDocuments, request, { idempotencyKey: "k", timeout: "1 minute" })
    const sendOften = Effect.replicateEffect(send, 6, { concurrency: "unbounded" })
    for (const reply of yield* sendOften) assert.include(reply, { matched: 1, modified: 1 })
    yield* Effect.andThen(nodes[0]!.crash, sendOften)
    assert.deepEqual(yield* client.collection(Stock).distinct("count"), [1])
  },
  { collections: [Stock], size: 3 }
)
