/** The collection and the mutation of `transfers`. */
import { Collection, db, Mutation } from "@distri/core"
import * as Schema from "effect/Schema"

const { Int, Struct } = Schema

export class Accounts extends Collection.make("accounts", {
  document: Struct({ _id: Schema.String, balance: Int })
}) {}

export class Overdrawn extends Schema.TaggedError<Overdrawn>()("Overdrawn", {}) {}

/** Returns what the payer has left. */
export class Transfer extends Mutation.make("Transfer", {
  http: "POST /transfers",
  payload: Struct({ from: Int, to: Int, amount: Int.check(Schema.isGreaterThan(0)) }),
  success: Struct({ balance: Int }),
  error: Overdrawn
}) {}

export const transfer = Transfer.toLayer(function* ({ amount, from, to }) {
  const balance = (yield* db(Accounts).getOrFail(String(from))).balance - amount
  if (balance < 0) return yield* new Overdrawn()
  yield* db(Accounts).update(String(from), { set: { balance } })
  yield* db(Accounts).update(String(to), { inc: { balance: amount } })
  return { balance }
})
