/** The collection and the mutation of the archive check. They use only what the previous release has. */
import { Collection, Mutation } from "@distri/core"
import { Schema } from "effect"

export class Orders extends Collection.make("orders", {
  document: Schema.Struct({ _id: Schema.String })
}) {}

export class Order extends Mutation.make("Order", {
  payload: Schema.Struct({ id: Schema.String })
}) {}
