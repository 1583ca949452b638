/**
 * Outcomes of mutations under idempotency keys, sealed or not. Each has a random receipt, so only the stored outcome
 * can give it again.
 */
import { Client, Mutation } from "distri"
import { Effect, Layer, Schema } from "effect"
import { randomUUID } from "node:crypto"
import { fails, patiently, same } from "../shared/assertions.ts"
import { trace, traceOf } from "../shared/traces.ts"
import { Me } from "../shared/user.ts"
import { conditionOf, Lookalikes, lookalikes as values, password } from "./values.ts"

class Declined extends Schema.TaggedError<Declined>()("Declined", {
  receipt: Schema.String,
  values: Lookalikes
}) {}

const schemas = {
  payload: Schema.Struct({ item: Schema.String, values: Lookalikes }),
  success: Schema.Struct({ receipt: Schema.String, values: Lookalikes }),
  error: Declined
}

export class Buy extends Mutation.make("Buy", schemas) {}

export class BuySecretly extends Mutation.make("BuySecretly", {
  ...schemas,
  user: Me
}) {}

/** Release 0.2.0 sealed its outcome because of the name of its field. */
export class Unlock extends Mutation.make("Unlock", {
  ...schemas,
  payload: Schema.Struct({ ...schemas.payload.fields, password: Schema.String })
}) {}

function* buy({ item }: typeof schemas.payload.Type) {
  const outcome = { receipt: randomUUID(), values }
  if (item === "nothing") return yield* new Declined(outcome)
  yield* trace("purchases", item)
  return outcome
}

export const outcomeHandlers = Layer.mergeAll(
  Buy.toLayer(buy),
  BuySecretly.toLayer(buy),
  Unlock.toLayer(buy)
)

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

/** Repeats the calls of a round. */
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

export type Stored = Effect.Success<ReturnType<typeof shop>>

export const check = Effect.fnUntraced(function* (stored: Stored, round: number, user: User) {
  const purchases = yield* traceOf("purchases")
  same(`the outcomes of round ${round}`, yield* shop(round, user), stored)

  // A key alone does not fetch a sealed outcome.
  const { call } = yield* Client
  const guess = { item: "door", values, password: "another password" }
  yield* fails("InvalidPayload", call(Unlock, guess, keyed(round, "door")))
  same("the purchases", yield* traceOf("purchases"), purchases)
})
