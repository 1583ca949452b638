import { Collection } from "distri"
import { Schema } from "effect"
import { Embedding } from "./api.ts"

export class Notes extends Collection.make("notes", {
  document: Schema.Struct({
    _id: Schema.String,
    team: Schema.String,
    text: Schema.String,
    embedding: Schema.optionalKey(Embedding)
  }),
  indexes: [
    { name: "meaning", keys: ["team", "embedding.$vector"] },
    { name: "words", keys: ["team", "text.$words"] }
  ],
  open: true // to isolate teams, use rules instead
}) {}
