/** What clients write and read. */
import * as Collection from "@distri/database/collection/Collection"
import * as Schema from "effect/Schema"

/** `pad` only takes room. */
export class Registers extends Collection.make("registers", {
  document: Schema.Struct({
    _id: Schema.String,
    value: Schema.Int,
    pad: Schema.optionalKey(Schema.String)
  })
}) {}

export class Counters extends Collection.make("counters", {
  document: Schema.Struct({
    _id: Schema.String,
    count: Schema.Int,
    isMarked: Schema.optionalKey(Schema.Boolean)
  })
}) {}

/** One for each counter that a mutation has changed. */
export class Marks extends Collection.make("marks", {
  document: Schema.Struct({ _id: Schema.String, counter: Schema.String }),
  indexes: [{ name: "counter", keys: ["counter"], unique: true }]
}) {}

/** How often each token was added. More than once violates a guarantee. */
export class Tokens extends Collection.make("tokens", {
  document: Schema.Struct({ _id: Schema.String, times: Schema.Record(Schema.String, Schema.Int) })
}) {}
