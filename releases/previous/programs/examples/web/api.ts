/** What the nodes, the gateway and the page share. */
import { Collection, Service } from "distri"
import { Schema } from "effect"

export class Shout extends Service.make("Shout", {
  payload: Schema.Struct({ text: Schema.String }),
  success: Schema.Struct({ text: Schema.String, node: Schema.String }),
  repeat: "pure"
}) {}

export class Notes extends Collection.make("notes", {
  document: Schema.Struct({
    _id: Schema.String,
    text: Schema.NonEmptyString,
    done: Schema.optionalKey(Schema.Boolean)
  })
}) {}
