/** Tests `databaseLimits.maxScanned`. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { type Cloud, Items, items, test } from "../functions/mutations.ts"
import { onPostgres } from "../../../harness/tags.ts"

const limited = { databaseLimits: { maxScanned: 10 } }
const tooLong =
  /10 documents that a write, or a read of a transaction, examines; give its filter an index/

const fill = ({ stored }: Cloud, length: number) =>
  stored.addAll(Array.from({ length }, (_, count) => ({ count, code: `${count}` })))
const messageOf = <A, R>(effect: Effect.Effect<A, Error, R>) =>
  Effect.map(Effect.flip(effect), ({ message }) => message)

onPostgres(test)(
  "[PG35] a write by filter is refused once it examines more than maxScanned, unless an index serves it",
  function* (cloud) {
    const { stored } = cloud
    const change = { set: { shelf: "a" } }
    yield* fill(cloud, 10)
    const first = stored.updateAll({ count: 7 }, change, { idempotencyKey: "k" })
    assert.equal((yield* first).modified, 1)
    yield* stored.add({ count: 10, code: "10" })
    assert.match(yield* messageOf(stored.updateAll({ count: 8 }, change)), tooLong)
    assert.match(yield* messageOf(stored.deleteAll({ count: 8 })), tooLong)
    assert.equal((yield* first).modified, 1, "a retry gets its result")
    assert.equal((yield* stored.updateAll({ code: "8" }, change)).modified, 1)
    assert.equal(yield* stored.count({ shelf: "a" }), 2, "a plain read has no limit")
  },
  limited
)

onPostgres(test)(
  "[PG35] maxScanned limits the reads of mutations and transactions",
  function* (cloud) {
    yield* fill(cloud, 11)
    const reading = (read: Effect.Effect<unknown, unknown, any>) =>
      cloud.run(function* () {
        yield* Effect.andThen(read, items.add({ count: 99 }))
      })
    assert.equal(yield* reading(items.find({ filter: { count: 7 } })), "ServiceFailed")
    assert.match(cloud.takeLog(), tooLong)
    assert.equal(yield* reading(items.count({ code: { $gte: "0" } })), "ServiceFailed")
    const transaction = cloud.client.transaction((tx) =>
      Effect.andThen(
        tx.collection(Items).find({ filter: { count: 7 } }),
        tx.collection(Items).add({ count: 99 })
      )
    )
    assert.match(yield* messageOf(transaction), tooLong)
    assert.equal(yield* cloud.stored.count(), 11)
    assert.isNull(
      yield* reading(Effect.andThen(items.find({ filter: { code: "7" } }), items.count()))
    )
  },
  limited
)
