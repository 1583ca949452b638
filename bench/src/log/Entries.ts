/** The collection of the write benchmarks. Its entries are key-value documents, not log entries. */
import * as Collection from "@distri/database/collection/Collection"
import * as Schema from "effect/Schema"

export class Entries extends Collection.make("entries", {
  document: Schema.Struct({ _id: Schema.String, value: Schema.String })
}) {}
