/** Distri in `postgres`: typed calls inside one node, which shares the machine with its server. */
import * as Collection from "@distri/database/collection/Collection"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { Contender } from "../Benchmark.ts"
import { times } from "../limits/operations.ts"
import { connectPostgres, servePostgres } from "../postgres.ts"
import { accountsOf, measure } from "./accounts.ts"
import { openDatabase } from "./openDatabase.ts"

export { version } from "../postgres.ts"

class Accounts extends Collection.make("accounts", {
  document: Schema.Struct({
    _id: Schema.String,
    email: Schema.String,
    city: Schema.String,
    age: Schema.Int,
    balance: Schema.Int,
    note: Schema.String
  }),
  indexes: [
    { name: "city", keys: ["city", "age"] },
    { name: "email", keys: ["email"], unique: true }
  ]
}) {}

const batchSize = 100

export const connect: Contender["connect"] = async () => {
  const { another, anyId, anyRange, make, size } = accountsOf(import.meta.url)
  const port = await servePostgres("disk")
  const { documents, transaction } = await openDatabase(port, [Accounts])
  const accounts = Collection.over(documents, Accounts)

  const addBatch = (from: number) =>
    accounts.addAll(
      times(Math.min(batchSize, size - from), (n) => make(from + n)),
      { timeout: "5 minutes" }
    )
  const starts = times(Math.ceil(size / batchSize), (n) => n * batchSize)
  await Effect.runPromise(Effect.forEach(starts, addBatch, { concurrency: 20, discard: true }))
  await connectPostgres(port, 1)`vacuum analyze distri.stored, distri.entries, distri.changes`
  await connectPostgres(port, 1)`checkpoint`

  return measure({
    get: Effect.suspend(() => accounts.get(anyId())),
    "find 20": Effect.suspend(() => {
      const { age, city } = anyRange()
      const query = { filter: { city, age: { $gte: age } }, sort: [["age", 1]] } as const
      return accounts.read(query, { limit: 20 })
    }),
    add: Effect.suspend(() => accounts.add(another())),
    update: Effect.suspend(() => accounts.update(anyId(), { inc: { balance: 1 } })),
    transaction: transaction(function* (tx) {
      const all = tx.collection(Accounts)
      const from = Option.getOrThrow(yield* all.get(anyId()))
      const to = Option.getOrThrow(yield* all.get(anyId()))
      yield* all.update(from["_id"], { set: { balance: from.balance - 1 } })
      yield* all.update(to["_id"], { set: { balance: to.balance + 1 } })
    })
  })
}
