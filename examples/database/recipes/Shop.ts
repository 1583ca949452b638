/** Sells no more than is in stock. */
import { Client, Collection } from "distri"
import { Effect, Schema } from "effect"
import * as assert from "node:assert/strict"

class Products extends Collection.make("products", {
  document: Schema.Struct({ _id: Schema.String, stock: Schema.Natural })
}) {}

export const shop = Effect.gen(function* () {
  const products = (yield* Client).collection(Products)
  yield* products.create
  yield* products.add({ _id: "lamp", stock: 10 })

  const buy = products.update("lamp", { inc: { stock: -1 } }, { if: { stock: { $gte: 1 } } }).pipe(
    Effect.as("sold"),
    Effect.catchTag("ConditionFailed", () => Effect.succeed("sold out"))
  )

  const answers = yield* Effect.replicateEffect(buy, 64, { concurrency: "unbounded" })
  assert.equal(answers.filter((answer) => answer === "sold").length, 10)
})
