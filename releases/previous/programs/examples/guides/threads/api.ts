import { Service } from "distri"
import { Schema } from "effect"

export class Compress extends Service.make("Compress", {
  payload: Schema.String,
  success: Schema.Uint8Array,
  repeat: "pure"
}) {}

export class Spellcheck extends Service.make("Spellcheck", {
  payload: Schema.String,
  success: Schema.Array(Schema.String),
  repeat: "pure"
}) {}
