/** Moves money between accounts, once for each transfer. */
import { Client, Collection } from "distri"
import { Effect, Option, Schema } from "effect"
import * as assert from "node:assert/strict"

class Accounts extends Collection.make("accounts", {
  document: Schema.Struct({ _id: Schema.String, cents: Schema.Int })
}) {}

class Transfers extends Collection.make("transfers", {
  document: Schema.Struct({
    _id: Schema.String,
    from: Schema.String,
    to: Schema.String,
    cents: Schema.Natural
  })
}) {}

export const ledger = Effect.gen(function* () {
  const { collection, transaction } = yield* Client
  yield* Effect.all([collection(Accounts).create, collection(Transfers).create])
  yield* collection(Accounts).addAll(["ada", "bob"].map((_id) => ({ _id, cents: 500 })))

  const transfer = (id: string, from: string, to: string, cents: number) =>
    transaction(function* (tx) {
      const [accounts, transfers] = [tx.collection(Accounts), tx.collection(Transfers)]
      if (Option.isSome(yield* transfers.get(id))) return "done"
      const payer = yield* accounts.get(from)
      if (Option.isNone(payer) || payer.value.cents < cents) return "not covered"
      yield* accounts.update(from, { inc: { cents: -cents } })
      yield* accounts.update(to, { inc: { cents } })
      yield* transfers.add({ _id: id, from, to, cents })
      return "done"
    })

  assert.equal(yield* transfer("rent-march", "ada", "bob", 300), "done")
  assert.equal(yield* transfer("rent-march", "ada", "bob", 300), "done") // paid only once
  assert.equal(yield* transfer("rent-april", "ada", "bob", 300), "not covered")
  assert.equal(yield* collection(Accounts).count({ _id: "bob", cents: 800 }), 1)
})
