/** The upgrade turns euros into cents in the same field, so a skipped or repeated upgrade shows. */
import { Collection, db, Query } from "distri"
import { Schema } from "effect"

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
