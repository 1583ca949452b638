/** Page numbers, text search, aggregation and live queries. */
import { Client, Collection } from "distri"
import { Console, Effect, Schema, Stream } from "effect"
import * as assert from "node:assert/strict"
import { Users } from "../collections.ts"

export const skipping = Effect.gen(function* () {
  const users = (yield* Client).collection(Users)
  const filter = { tags: "even" }
  const [page, limit] = [7, 20]
  const skip = (page - 1) * limit
  const { found, total } = yield* users.read({ filter }, { skip, limit, total: true })
  assert.deepEqual([Math.ceil(total / limit), found.length], [7, 5])
})

class Dishes extends Collection.make("dishes", {
  document: Schema.Struct({ _id: Schema.String, name: Schema.String }),
  indexes: [
    { name: "name", keys: ["name.$folded"], unique: true },
    { name: "search", keys: ["name.$suffixes"] }
  ]
}) {}

export const searching = Effect.gen(function* () {
  const dishes = (yield* Client).collection(Dishes)
  yield* dishes.create
  yield* dishes.addAll([{ name: "Crème brûlée" }, { name: "Crêpe" }, { name: "Smørrebrød" }])
  assert.equal(yield* dishes.count({ name: { $startsWith: "cre" } }), 2)
  const { found } = yield* dishes.read({ filter: { name: { $contains: "BRULEE" } } })
  assert.equal(found[0]?.document.name, "Crème brûlée")
  // The unique index ignores case and accents too.
  const taken = yield* Effect.flip(dishes.add({ name: "crepe" }))
  assert.equal(taken._tag, "DuplicateKey")
})

export const aggregating = Effect.gen(function* () {
  const users = (yield* Client).collection(Users)
  const { groups } = yield* users.aggregate({
    filter: { age: { $lt: 26 } },
    groupBy: "address.city",
    fields: { users: { $count: {} }, meanAge: { $avg: "age" }, oldest: { $max: "age" } },
    sort: [["meanAge", -1]],
    limit: 2
  })
  assert.deepEqual(groups, [
    { _id: "Rome", users: 10, meanAge: 23.5, oldest: 25 },
    { _id: "Oslo", users: 10, meanAge: 22.5, oldest: 24 }
  ])
})

export const distinct = Effect.gen(function* () {
  const users = (yield* Client).collection(Users)
  assert.deepEqual(yield* users.distinct("address.city"), ["London", "New York", "Oslo", "Rome"])
  assert.deepEqual(yield* users.distinct("tags", { "address.city": "Oslo" }), ["even", "odd"])
})

export const live = Effect.gen(function* () {
  const users = (yield* Client).collection(Users)
  yield* users.live({ filter: { tags: "odd" }, sort: [["points", -1]] }, { limit: 2 }).pipe(
    Stream.map(({ found }) => found.map(({ document }) => `${document.name}: ${document.points}`)),
    Stream.tap((top) => Console.log(top.join(", "))),
    // A write of any client leads to the next result.
    Stream.tap(() => users.update("user-007", { set: { points: 50 } })),
    Stream.take(2),
    Stream.runDrain
  )
})
