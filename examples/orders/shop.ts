/** The collections and the service of the shop. Nodes and clients share them. */
import { Collection, Service } from "distri"
import { Schema } from "effect"
import { RpcGroup } from "effect/rpc"

export const Order = Schema.Struct({
  id: Schema.String,
  product: Schema.String,
  card: Schema.Literals(["valid", "expired"]),
  address: Schema.Literals(["known", "unknown"])
})
export type Order = typeof Order.Type

export const Rejection = Schema.Literals(["sold out", "declined", "undeliverable"])
export const Outcome = Schema.Union([Schema.Literal("shipped"), Rejection])
export type Outcome = typeof Outcome.Type

/** The id of the order is the key of its workflow, so a client may repeat the call. */
export class PlaceOrder extends Service.make("PlaceOrder", {
  payload: Order,
  success: Outcome,
  repeat: "keyed"
}) {}

export class Services extends RpcGroup.make(PlaceOrder) {}

export class Products extends Collection.make("products", {
  document: Schema.Struct({ _id: Schema.String, stock: Schema.Int }),
  open: true
}) {}

/** Each entry gets a new id, so a step that is repeated shows twice. */
export class Ledger extends Collection.make("ledger", {
  document: Schema.Struct({
    _id: Schema.String,
    order: Schema.String,
    step: Schema.Literals(["paid", "refunded", "shipped"])
  }),
  indexes: [{ name: "step", keys: ["step"] }]
}) {}

/** Stands in for a mail provider. */
export class SentMails extends Collection.make("mails", {
  document: Schema.Struct({ _id: Schema.String, text: Schema.String })
}) {}
