/** Values that several parts of the application store. */
import { Schema } from "effect"
import { inspect, isDeepStrictEqual } from "node:util"

/** For what must not expire, wake or become due. */
export const farAway = new Date("2200-01-01T00:00:00.000Z")
export const centuries = "50000 weeks"

export const Lookalikes = Schema.Array(
  Schema.Union([Schema.Undefined, Schema.Null, Schema.Date, Schema.String, Schema.Finite])
)

/** Pairs that are the same in plain JSON. Release 0.2.0 tells them apart by marks. */
export const lookalikes = [undefined, null, farAway, farAway.toISOString(), 0, -0]

export const conditionOf = (values: typeof Lookalikes.Type) =>
  isDeepStrictEqual(values, lookalikes) ? "intact" : `changed to ${inspect(values)}`

/** A public test value, which protects nothing. */
export const password = "a public password, only for a record"
