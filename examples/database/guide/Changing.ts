/** Updating documents: by field, as a whole, with guards and by filter. */
import { Client } from "distri"
import { Effect, Option } from "effect"
import * as assert from "node:assert/strict"
import { Orders, Totals, Users } from "../collections.ts"

export const updating = Effect.gen(function* () {
  const users = (yield* Client).collection(Users)
  yield* users.update("ada", {
    set: { "address.zip": "N1", "tags.0": "owner" },
    unset: ["email"],
    inc: { points: 10, age: 1 }
  })
  const { document } = Option.getOrThrow(yield* users.get("ada"))
  assert.deepEqual(document.address, { city: "London", zip: "N1" })
  assert.deepEqual([document.email, document.points, document.age], [undefined, 13, 37])
})

export const replacing = Effect.gen(function* () {
  const orders = (yield* Client).collection(Orders)
  const order = { _id: "order-2", user: "ada", total: 5, state: "open" } as const
  const missing = yield* Effect.flip(orders.replace(order))
  assert.equal(missing._tag, "DocumentNotFound")
  yield* orders.replace(order, { upsert: true })
  yield* orders.replace({ ...order, state: "paid" })
})

export const upserting = Effect.gen(function* () {
  const totals = (yield* Client).collection(Totals)
  const spend = totals.update("ada", { inc: { spent: 5 } }, { upsert: true })
  yield* spend // no document yet: one is added with 0 + 5
  yield* spend
  const { document } = Option.getOrThrow(yield* totals.get("ada"))
  assert.equal(document.spent, 10)
})

export const guarding = Effect.gen(function* () {
  const users = (yield* Client).collection(Users)
  const redeem = users.update(
    "ada",
    { inc: { points: -10 }, push: { tags: "gold" } },
    { if: { points: { $gte: 10 } }, returning: "after" }
  )
  assert.equal((yield* redeem).document?.points, 3)
  assert.equal((yield* Effect.flip(redeem))._tag, "ConditionFailed")
})

export const byFilter = Effect.gen(function* () {
  const users = (yield* Client).collection(Users)
  const bonus = { inc: { points: 1 } }
  const oldest = yield* users.findOneAndUpdate({}, bonus, { sort: [["age", -1]] })
  assert.equal(Option.getOrThrow(oldest).document.name, "Grace")

  let cursor: string | undefined
  do {
    const { next } = yield* users.updateAll({ tags: "even" }, bonus, { limit: 50, cursor })
    cursor = next
  } while (cursor !== undefined)
  assert.equal(yield* users.count({ tags: "even", points: { $ne: 1 } }), 0)
})
