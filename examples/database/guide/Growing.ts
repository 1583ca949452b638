/** Changing the definition of a collection that has documents. */
import { Client, Collection } from "distri"
import { Console, Effect, Option, Schema, Stream } from "effect"
import * as assert from "node:assert/strict"

const PriceInEuros = Schema.Struct({ _id: Schema.String, euros: Schema.Finite })

class Prices extends Collection.make("prices", {
  document: Schema.Struct({ _id: Schema.String, cents: Schema.Int }),
  indexes: [{ name: "cents", keys: ["cents"] }],
  open: true,
  upgrades: [Collection.upgrade(PriceInEuros, ({ euros }) => ({ cents: Math.round(euros * 100) }))]
}) {}

export const growing = Effect.gen(function* () {
  const { collection } = yield* Client
  const earlier = collection(Collection.make("prices", { document: PriceInEuros }))
  yield* Effect.andThen(earlier.create, earlier.add({ _id: "lamp", euros: 19.9 }))

  const prices = collection(Prices)
  assert.equal(Option.getOrThrow(yield* prices.get("lamp")).document.cents, 1990)
  yield* prices.alter
  yield* Stream.runForEach(prices.migrate, ({ rewritten, scanned, total }) =>
    Console.log(`${scanned} of ${total} read, ${rewritten} rewritten`)
  )
  assert.equal(yield* prices.count({ cents: 1990 }), 1)
})
