/** What nodes and clients share: two services and a collection. */
import { Collection, Service } from "distri"
import { Schema } from "effect"

export class Greet extends Service.make("Greet", {
  payload: Schema.Struct({ name: Schema.NonEmptyString }),
  success: Schema.String,
  repeat: "keyed" // safe to retry on another node, because its write uses the request's key
}) {}

export class Visits extends Service.make("Visits", {
  payload: Schema.Struct({ name: Schema.NonEmptyString }),
  success: Schema.Int,
  repeat: "read"
}) {}

export class Visitors extends Collection.make("visitors", {
  document: Schema.Struct({ _id: Schema.String, visits: Schema.Int })
}) {}
