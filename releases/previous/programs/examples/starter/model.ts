/** The collections of the database. */
import { Collection } from "distri"
import { Schema } from "effect"

/** One document for each user, whose id it has. */
export class Visitors extends Collection.make("visitors", {
  document: Schema.Struct({
    _id: Schema.String,
    name: Schema.String,
    visits: Schema.Int
  }),
  indexes: [{ name: "most", keys: ["visits"] }],
  // Every handler may use all its documents. To keep users apart, give it rules instead.
  open: true
}) {}
