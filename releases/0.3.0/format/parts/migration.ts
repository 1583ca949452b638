/** Prices of an earlier schema, whose migration stops halfway. */
import { Client } from "distri"
import { Array, Effect, Stream } from "effect"
import { Prices, PricesFrom } from "../app/prices.ts"
import { becomes, call, same } from "./calls.ts"
import { idOf, store, storedIn } from "./documents.ts"

const inEuros = Array.makeBy(400, (index) => ({ _id: idOf(index), amount: index + 1 }))
const inCents = inEuros.map(({ _id, amount }) => ({ _id, amount: amount * 100, version: 2 }))

export const write = Effect.gen(function* () {
  const client = yield* Client
  yield* store("prices", inEuros)
  yield* client.collection(Prices).migrate.pipe(
    Stream.takeUntil(({ rewritten }) => rewritten >= inEuros.length / 2),
    Stream.runDrain
  )
})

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
