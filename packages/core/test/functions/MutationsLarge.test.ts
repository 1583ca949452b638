/** Mutations that exceed a plain batch. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Collection, db } from "../../src/index.ts"
import { onPostgres } from "../../../harness/tags.ts"
import { type Body, bodyOf, Items, items, once, test } from "./mutations.ts"
import * as Topics from "./topics.ts"

const shelf = (name: string, length: number) =>
  Array.from({ length }, (_, at) => ({ _id: `${name}${at}`, count: 0, shelf: name }))
const times = <A, E, R>(count: number, step: Effect.Effect<A, E, R>) =>
  Effect.replicateEffect(step, count, { discard: true })

function* clear() {
  const first = yield* items.deleteAll({ shelf: "a" })
  return first.matched + (yield* items.deleteAll({ shelf: "b" })).matched
}

const large: Record<string, readonly [Body, number]> = {
  "two deletes by filter": [clear, 0],
  addAll: [bodyOf(items.addAll(shelf("c", 150))), 390],
  "a loop of writes": [bodyOf(times(100, items.add({ count: 0 }))), 340],
  "a loop of reads": [bodyOf(Effect.andThen(times(1001, items.get("a0")), items.delete("a0"))), 239]
}

for (const [name, [body, left]] of Object.entries(large))
  onPostgres(test)(`[FN24] ${name} commits`, function* (cloud) {
    yield* cloud.stored.addAll([...shelf("a", 120), ...shelf("b", 120)])
    assert.notEqual(yield* cloud.run(body), "ServiceFailed", cloud.takeLog())
    assert.equal(yield* cloud.stored.count(), left)
  })

onPostgres(test)(
  "[FN24] what just fits into a plain batch commits, and a failure writes nothing",
  function* (cloud) {
    yield* cloud.stored.addAll([...shelf("a", 98), ...shelf("b", 120)])
    assert.equal(yield* cloud.run(clear), 218)
    yield* cloud.run(function* () {
      yield* Effect.andThen(items.addAll(shelf("c", 99)), times(1000, items.get("c0")))
    })
    const failed = yield* cloud.run(function* () {
      yield* items.addAll([...shelf("d", 150), ...shelf("c", 1)])
    })
    assert.deepEqual([failed, yield* cloud.stored.count()], ["DuplicateKey", 99])
  }
)

onPostgres(test)(
  "[FN24] [FN2] a large mutation runs again if a match comes in between",
  function* (cloud) {
    yield* cloud.stored.addAll([...shelf("a", 120), ...shelf("b", 120)])
    yield* cloud.run(large["addAll"]![0])
    const between = yield* once(cloud.stored.add({ count: 0, shelf: "b" }))
    const deleted = yield* cloud.run(function* () {
      return yield* Effect.tap(Effect.gen(clear), between)
    })
    assert.deepEqual([deleted, yield* cloud.stored.count()], [241, 150])
  }
)

onPostgres(test)(
  "[FN24] an updateAll upgrades more matches than a batch has writes",
  function* (cloud) {
    const document = Schema.Struct({ _id: Schema.String, count: Schema.Int, most: Schema.Int })
    const Capped = Collection.make("items", {
      document: document.check(Schema.makeFilter(({ count, most }) => count <= most)),
      upgrades: [Collection.upgrade(Items.document, (old) => ({ ...old, most: 3 }))]
    })
    yield* cloud.stored.addAll(shelf("a", 120))
    const raised = yield* cloud.run(bodyOf(db(Capped).updateAll({}, { inc: { count: 1 } })))
    assert.deepEqual(raised, { matched: 120, modified: 120 })
    assert.equal(yield* cloud.client.documents.count("items", { count: 1, most: 3 }), 120)
  }
)

const fanOut = Topics.Numbers.consume("fan", (number) =>
  Effect.andThen(items.addAll(shelf(`${number}-`, number)), Topics.append("fan", number))
)

onPostgres(Topics.test)(
  "[FN24] [EV3] a consumer commits large events among small ones",
  function* (cloud) {
    yield* cloud.publish(1, 150, 2, 120, 130)
    yield* cloud.consume(fanOut)
    assert.deepEqual(yield* cloud.awaitList("fan", 5), [1, 150, 2, 120, 130])
    assert.equal(yield* cloud.database.documents.count("items"), 403)
  }
)
