/** The collection of the write benchmarks: a key and a value. */
import * as Collection from "@distri/core/database/Collection"
import * as Schema from "effect/Schema"

export class Entries extends Collection.make("entries", {
  document: Schema.Struct({ _id: Schema.String, value: Schema.String })
}) {}
