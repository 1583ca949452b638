/**
 * Mutations whose outcomes are kept under idempotency keys. Each has a random receipt, so only the
 * stored outcome can give it again.
 */
import { Mutation } from "distri"
import { Layer, Schema } from "effect"
import { randomUUID } from "node:crypto"
import { Me } from "./accounts.ts"
import { trace } from "./traces.ts"
import { Lookalikes, lookalikes } from "./values.ts"

export class Declined extends Schema.TaggedError<Declined>()("Declined", {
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
  user: Me,
  secret: true
}) {}

/** It is secret without the option, by the name of its field. */
export class Unlock extends Mutation.make("Unlock", {
  ...schemas,
  payload: Schema.Struct({ ...schemas.payload.fields, password: Schema.String })
}) {}

function* buy({ item }: typeof schemas.payload.Type) {
  const outcome = { receipt: randomUUID(), values: lookalikes }
  if (item === "nothing") return yield* new Declined(outcome)
  yield* trace("purchases", item)
  return outcome
}

export const outcomeHandlers = Layer.mergeAll(
  Buy.toLayer(buy),
  BuySecretly.toLayer(buy),
  Unlock.toLayer(buy)
)
