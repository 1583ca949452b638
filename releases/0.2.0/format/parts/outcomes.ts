/** Outcomes under idempotency keys, sealed or not. A retry gets each as it first ended. */
import { Client } from "distri"
import { Effect } from "effect"
import * as assert from "node:assert/strict"
import { Me } from "../app/accounts.ts"
import { Buy, BuySecretly, Unlock } from "../app/outcomes.ts"
import { password } from "../app/secrets.ts"
import { conditionOf, lookalikes as values } from "../app/values.ts"
import { patiently, same, traceOf } from "./calls.ts"

type User = { readonly id: string; readonly sessionId: string }

const keyed = (round: number, name: string) => ({
  ...patiently,
  idempotencyKey: `${name}/${round}`
})

const describe = (outcome: typeof Buy.successSchema.Type) => ({
  isDeclined: "_tag" in outcome,
  receipt: outcome.receipt,
  values: conditionOf(outcome.values)
})

/** Makes the calls for the first time, or again. */
const shop = Effect.fnUntraced(function* (round: number, { id, sessionId }: User) {
  const { call } = yield* Client
  const buy = (item: string) => call(Buy, { item, values }, keyed(round, item))
  const buySecretly = (item: string) =>
    call(BuySecretly, { item, values }, keyed(round, item)).pipe(Me.as({ id, sessionId }))
  const unlock = call(Unlock, { item: "door", values, password }, keyed(round, "door"))
  return {
    open: {
      result: describe(yield* buy("bread")),
      error: describe(yield* Effect.catchTag(buy("nothing"), "Declined", Effect.succeed))
    },
    sealed: {
      result: describe(yield* buySecretly("gift")),
      error: describe(yield* Effect.catchTag(buySecretly("nothing"), "Declined", Effect.succeed)),
      byName: describe(yield* unlock)
    }
  }
})

export const write = shop

export type Stored = Effect.Success<ReturnType<typeof write>>

export const check = Effect.fnUntraced(function* (stored: Stored, round: number, user: User) {
  const purchases = yield* traceOf("purchases")
  same(`the outcomes of round ${round}`, yield* shop(round, user), stored)

  // A key alone does not fetch a sealed outcome.
  const { call } = yield* Client
  const guess = { item: "door", values, password: "another password" }
  const refusal = yield* Effect.flip(call(Unlock, guess, keyed(round, "door")))
  assert.equal(refusal._tag, "InvalidPayload")
  same("the purchases", yield* traceOf("purchases"), purchases)
})
