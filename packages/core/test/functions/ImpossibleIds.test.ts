/** Writes by an id that no document can have. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { DocumentNotFound } from "../../src/index.ts"
import { bodyOf, Items, items, tagOf, test } from "./mutations.ts"
import * as Tenants from "./tenants.ts"

const impossible = ["", "x".repeat(129), "é".repeat(65), "\ud800"]
/** The first one shows what a missing document causes. */
const ids = ["missing", ...impossible]
const set = { count: 1 }

type Write = (collection: any, id: unknown) => Effect.Effect<unknown, { readonly _tag: string }>

const writes: ReadonlyArray<Write> = [
  (collection, id) => collection.update(id, { set }),
  (collection, id) => collection.update(id, { inc: set }, { if: set, upsert: false }),
  (collection, _id) => collection.replace({ _id, ...set }),
  (collection, id) => collection.delete(id),
  (collection, id) => collection.delete(id, { if: set })
]

const notFound = (id: string) => new DocumentNotFound({ collection: "items", id })

test("[DB11] [FN4] a mutation can catch a write by an impossible id, and commit", function* (cloud) {
  for (const id of ids)
    for (const write of writes) {
      const outcome = yield* cloud.run(function* () {
        assert.deepEqual(yield* Effect.flip(write(items, id)), notFound(id))
        yield* items.update("a", { inc: set }, { upsert: true })
      })
      assert.isNull(outcome, cloud.takeLog())
    }
  assert.equal(yield* cloud.countOf("a"), ids.length * writes.length)
})

test("[DB11] a client and its transactions find no document with an impossible id", function* (cloud) {
  for (const id of ids)
    for (const write of writes) {
      assert.deepEqual(yield* Effect.flip(write(cloud.stored, id)), notFound(id))
      const transaction = cloud.client.transaction(function* (tx) {
        yield* tx.collection(Items).add({ _id: "a", ...set })
        yield* write(tx.collection(Items), id)
      })
      assert.deepEqual(yield* Effect.flip(transaction), notFound(id))
    }
  assert.equal(yield* cloud.stored.count(), 0)
})

test("[DB11] a filter with an impossible id matches nothing", function* (cloud) {
  for (const _id of ids.slice(0, -1)) {
    const matched = yield* cloud.run(function* () {
      const all = [yield* items.updateOne({ _id }, { set }), yield* items.deleteOne({ _id })]
      return all.map((each) => each.matched)
    })
    assert.deepEqual(matched, [0, 0])
  }
})

test("[DB11] a write that would store an impossible id, or is malformed, stays invalid", function* (cloud) {
  const invalid: ReadonlyArray<Write> = [
    (collection, _id) => collection.add({ _id, ...set }),
    (collection, id) => collection.update(id, { set }, { upsert: true }),
    (collection, _id) => collection.replace({ _id, ...set }, { upsert: true }),
    (collection, id) => collection.delete(id, { if: { count: { $above: 1 } } }),
    (collection) => collection.update(undefined, { set }),
    (collection) => collection.delete(1)
  ]
  for (const write of invalid) {
    assert.equal(yield* cloud.run(bodyOf(Effect.ignore(write(items, "")))), "ServiceFailed")
    assert.match(String(yield* tagOf(write(cloud.stored, ""))), /^Invalid/)
  }
})

Tenants.test("[DB11] [AC4] the rules treat an impossible id as a missing one", function* () {
  const { call } = yield* Tenants.start()
  for (const id of ids) {
    const deleting = tagOf(Tenants.tickets.delete(id))
    assert.equal(yield* call(Tenants.Run, deleting), "DocumentNotFound")
    assert.equal(yield* call(Tenants.OfNobody, deleting), "ServiceFailed")
  }
})
