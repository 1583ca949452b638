/** A half-finished migration. It turns euros into cents in the same field, so a skipped or repeated upgrade shows. */
import { Collection, db, Query } from "distri"
import { Array, Effect, Schema } from "effect"
import { becomes, same } from "../shared/assertions.ts"
import { call } from "../shared/cloud.ts"
import { storedIn } from "../shared/documents.ts"

const InEuros = Schema.Struct({ _id: Schema.String, amount: Schema.Int })

export class Prices extends Collection.make("prices", {
  document: Schema.Struct({ _id: Schema.String, amount: Schema.Int, version: Schema.tag(2) }),
  indexes: [{ name: "amount", keys: ["amount"] }],
  upgrades: [
    Collection.upgrade(InEuros, ({ amount }) => ({ amount: amount * 100, version: 2 as const }))
  ],
  open: true
}) {}

export class PricesFrom extends Query.make("PricesFrom", {
  payload: Schema.Int,
  success: Schema.Array(Prices.document)
}) {}

export const pricesFrom = PricesFrom.toLayer((cents) =>
  db(Prices).find({ filter: { amount: { $gte: cents } }, sort: [["amount", 1]], limit: 1000 })
)

const inCents = Array.makeBy(400, (index) => ({
  _id: String(index).padStart(4, "0"),
  amount: (index + 1) * 100,
  version: 2
}))

/** A query filters and sorts by cents, in whichever form a price is stored. */
export const check = Effect.gen(function* () {
  for (const cents of [0, 15_000]) {
    const expected = inCents.filter(({ amount }) => amount >= cents)
    same(`the prices from ${cents}`, yield* call(PricesFrom, cents), expected)
  }
})

/** A later release may store further fields, such as a mark of the schema. */
const stored = Effect.map(
  storedIn("prices"),
  Array.map(({ _id, amount, version }) => ({ _id, amount, version }))
)

export const checkFinished = becomes("the stored prices", stored, inCents)
