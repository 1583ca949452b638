/** Another write comes between a typed client's reads and its commit. */
import { assert } from "@effect/vitest"
import { Effect, Schema, Struct } from "effect"
import * as Transactions from "@distri/database/caller/direct/transactions"
import { Preview } from "@distri/database/protocol/WriteServices"
import { operationsOf } from "@distri/database/collection/validators"
import { Collection } from "../../src/index.ts"
import { type Cloud, test } from "../functions/mutations.ts"

const n = Schema.Int.pipe(Schema.withDecodingDefaultKey(Effect.succeed(10)))
const collection = "counts"
const Counts = Collection.make(collection, { document: Schema.Struct({ _id: Schema.String, n }) })
const [raise, upsert] = [{ inc: { n: 1 } }, { upsert: true }]

/** Runs `rival` before the first update by filter. */
const overtaken = Effect.fnUntraced(function* (
  { client }: Cloud,
  rival: Effect.Effect<unknown, unknown>
) {
  const overtake = yield* Effect.cached(Effect.orDie(rival))
  const { execute } = yield* Transactions.make<unknown>({
    reserve: () => Effect.void,
    preview: (request) => client.call(Preview, Struct.omit(request, ["snapshot"])),
    execute: (write: any, options) =>
      Effect.andThen(
        operationsOf(write).some((each) => "filter" in each) ? overtake : Effect.void,
        client.documents.execute(
          // Like the wire, this drops the marks of a typed write.
          structuredClone(write),
          options
        )
      )
  })
  return Collection.over({ ...client.documents, execute }, Counts)
})

const open = Effect.fnUntraced(function* ({ client }: Cloud) {
  const counts = client.collection(Counts)
  yield* counts.create
  const values = Effect.map(counts.read(), ({ found }) => found.map(({ document }) => document.n))
  return { counts, values }
})

test("[DB77] updateAll also updates a match that has just lost its field", function* (cloud) {
  const { counts, values } = yield* open(cloud)
  yield* counts.add({ _id: "x", n: 1 })
  const unset = { _tag: "UpdateDocument", collection, id: "x", unset: ["n"] } as const
  const slow = yield* overtaken(cloud, cloud.client.documents.execute(unset))
  const write = slow.updateAll({}, raise, { idempotencyKey: "a" })
  assert.deepEqual(yield* write, yield* write)
  assert.deepEqual(yield* values, [11])
})

test("[DB82] an upsert by filter loses no increment", function* (cloud) {
  const { counts, values } = yield* open(cloud)
  const slow = yield* overtaken(cloud, counts.update("x", raise, upsert))
  for (const _id of "xy") assert.equal((yield* slow.updateOne({ _id }, raise, upsert)).id, _id)
  assert.deepEqual(yield* values, [12, 11])
})
