/** A mutation whose result differs in each run. */
import { Collection, Mutation } from "@distri/core"
import * as Schema from "effect/Schema"

const drawn = { atMs: Schema.Number, random: Schema.Number }

export class Draw extends Mutation.make("Draw", {
  payload: Schema.Int,
  success: Schema.Struct(drawn)
}) {}

/** The ids are generated, so a mutation that is applied twice leaves two documents. */
export class Draws extends Collection.make("draws", {
  document: Schema.Struct({ _id: Schema.String, call: Schema.Int, ...drawn })
}) {}

export class Counters extends Collection.make("counters", {
  document: Schema.Struct({ _id: Schema.String, count: Schema.Int })
}) {}
