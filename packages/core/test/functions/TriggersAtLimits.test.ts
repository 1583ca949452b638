/** Deletes whose triggers meet the limits of a mutation, or of the database. */
// @module-tag long
import { assert } from "@effect/vitest"
import { Effect, type Layer, Option } from "effect"
import { Clerks, keepTotal, orderOptions, Shops, Totals } from "../../../harness/orders.ts"
import { onPostgres } from "../../../harness/tags.ts"
import { Collection, db, History } from "../../src/index.ts"
import { bodyOf, type Cloud, test } from "./mutations.ts"
import { later, untilSwept } from "./referring.ts"
import { range } from "./topics.ts"

const shops = db(Shops)
const nothing = () => Effect.void
const order = (id: string, cents: number) => ({ _id: id, shop: "s", cents })
const run = (cloud: Cloud, ...steps: Array<Effect.Effect<unknown, unknown, unknown>>) =>
  cloud.run(bodyOf(Effect.as(Effect.all(steps), "done")))
const totalOf = ({ client }: Cloud) =>
  Effect.map(client.collection(Totals).get("s"), (it) => Option.getOrUndefined(it)?.document.cents)

/** Its history has no tenant, and so records the deletes of a cascade. */
const Audited = Collection.make("orders", { ...orderOptions, triggers: ["total"] })
const Audit = History.make("audit", { of: Audited, fields: ["note", "clerk"], retention: "1 day" })
const audited = (also: () => Effect.Effect<unknown, never, any> = nothing) => ({
  collections: [Shops, Clerks, Audited, Totals, Audit],
  layers: Audited.trigger("total", (change) =>
    Effect.andThen(keepTotal(change), change.after ? Effect.void : also())
  ) as unknown as Layer.Layer<never>
})

const fill = Effect.fnUntraced(function* (cloud: Cloud, count: number, note: string) {
  yield* run(cloud, shops.add({ _id: "s" }), db(Clerks).add({ _id: "c" }))
  const size = Math.min(count, Math.ceil(200_000 / (note.length + 1)))
  for (let at = 0; at < count; at += size) {
    const some = range(size).map((each) => ({ ...order(`o${at + each}`, 1), clerk: "c", note }))
    assert.equal(yield* run(cloud, db(Audited).addAll(some.slice(0, count - at))), "done")
  }
})

const searches = () => Effect.forEach(range(12), (cents) => db(Totals).count({ cents }))

for (const [count, bytes, also] of [
  [400, 3000, nothing],
  [20, 60_000, nothing],
  [100, 0, searches]
] as const)
  onPostgres(test)(
    `[TG8] a cascade to ${count} documents of ${bytes} bytes ends, whatever their triggers add`,
    function* (cloud) {
      yield* fill(cloud, count, "x".repeat(bytes))
      assert.equal(yield* run(cloud, shops.delete("s")), "done")
      yield* untilSwept(cloud)
      assert.equal(yield* totalOf(cloud), 0)
      assert.equal(yield* cloud.client.documents.count("audit", { action: "delete" }), count)
    },
    audited(also)
  )

for (const databaseLimits of [{ maxDocuments: 50 }, { maxBytes: 5000 }])
  onPostgres(test)(
    `[TG15] with ${JSON.stringify(databaseLimits)} reached, deletes and cascades fire their triggers`,
    function* (cloud) {
      yield* fill(cloud, 100, "n")
      const addition = db(Audited).add(order("new", 1))
      assert.equal(yield* run(cloud, addition), "ServiceFailed")
      assert.equal(yield* run(cloud, db(Audited).delete("o0"), addition), "ServiceFailed")
      const besideTrigger = db(Totals).addAll(range(100).map((at) => ({ _id: `t${at}`, cents: 0 })))
      assert.equal(yield* run(cloud, db(Audited).delete("o0"), besideTrigger), "ServiceFailed")
      assert.equal(yield* run(cloud, db(Audited).delete("o0")), "done")
      yield* run(cloud, db(Clerks).delete("c"))
      yield* untilSwept(cloud)
      assert.equal(yield* cloud.client.documents.count("audit", { action: "update" }), 99)
      yield* run(cloud, shops.delete("s"))
      yield* untilSwept(cloud)
      assert.equal(yield* totalOf(cloud), 0)
    },
    { ...audited(), databaseLimits }
  )

const Bounded = Collection.make("orders", { ...orderOptions, keep: { newest: 2, by: "cents" } })

test(
  "[TG15] a bound deletes in a full database, although its history grows",
  function* (cloud) {
    const all = range(100).map((cents) => ({ shop: "s", cents }))
    yield* run(cloud, shops.add({ _id: "s" }), db(Bounded).addAll(all))
    yield* Effect.sleep("10 seconds")
    assert.equal(yield* cloud.client.documents.count("audit", { action: "delete" }), 98)
  },
  {
    collections: [
      Shops,
      Clerks,
      Bounded,
      History.make("audit", { of: Bounded, fields: ["cents"], retention: "1 day" })
    ],
    databaseLimits: { maxBytes: 5000 }
  }
)

test(
  "[TG13] erase covers the delete that a large cascade has yet to make",
  function* (cloud) {
    yield* fill(cloud, 2, "private")
    yield* run(
      cloud,
      History.erase(Audit, "o1"),
      later(shops.delete("s")),
      History.erase(Audit, "o0")
    )
    yield* untilSwept(cloud)
    const erased = { documentId: "o0", isErased: true }
    assert.equal(yield* cloud.client.documents.count("audit", erased), 2)
    assert.equal(yield* totalOf(cloud), 0)
  },
  audited()
)
