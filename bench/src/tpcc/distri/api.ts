/** The five transactions of the workload, as Distri's mutations and queries. */
import { Mutation, Query } from "@distri/core"
import * as Schema from "effect/Schema"
import { address, Districts, Orders } from "./model.ts"

const { Array: List, Int, NullOr, String: Text, Struct } = Schema

/** By id, or by last name. */
const Customer = Schema.Union([Int, Text])
const Site = Struct({ name: Text, ...address })

/** Where and how a handler pauses. The benchmark's terminals send no pause. */
export const Pause = Struct({
  at: Schema.Literals(["start", "middle", "end"]),
  ms: Int,
  /** The handler calls this, instead of sleeping. */
  url: Schema.optionalKey(Text)
})
const pause = Schema.optionalKey(Pause)

export class InvalidItem extends Schema.TaggedError<InvalidItem>()("InvalidItem", { i_id: Int }) {}

export class NewOrder extends Mutation.make("NewOrder", {
  payload: Struct({
    w_id: Int,
    d_id: Int,
    c_id: Int,
    pause,
    lines: List(Struct({ i_id: Int, supply_w_id: Int, quantity: Int }))
  }),
  success: Struct({
    o_id: Int,
    entry_d: Schema.Date,
    last: Text,
    credit: Text,
    discount: Int,
    w_tax: Int,
    d_tax: Int,
    total: Int,
    lines: List(Struct({ name: Text, stock: Int, brand: Text, price: Int, amount: Int }))
  }),
  error: InvalidItem
}) {}

export class Payment extends Mutation.make("Payment", {
  payload: Struct({
    w_id: Int,
    d_id: Int,
    c_w_id: Int,
    c_d_id: Int,
    customer: Customer,
    amount: Int,
    pause
  }),
  success: Struct({
    date: Schema.Date,
    warehouse: Site,
    district: Site,
    customer: Struct({
      c_id: Int,
      first: Text,
      middle: Text,
      last: Text,
      ...address,
      phone: Text,
      since: Schema.Date,
      credit: Text,
      credit_lim: Int,
      discount: Int,
      balance: Int,
      data: Text
    })
  })
}) {}

export class OrderStatus extends Query.make("OrderStatus", {
  payload: Struct({ w_id: Int, d_id: Int, customer: Customer }),
  success: Struct({
    c_id: Int,
    first: Text,
    middle: Text,
    last: Text,
    balance: Int,
    o_id: Int,
    entry_d: Schema.Date,
    carrier_id: NullOr(Int),
    ol_cnt: Int,
    lines: List(
      Struct({
        i_id: Int,
        supply_w_id: Int,
        quantity: Int,
        amount: Int,
        delivery_d: NullOr(Schema.Date)
      })
    )
  })
}) {}

export class Delivery extends Mutation.make("Delivery", {
  payload: Struct({ w_id: Int, carrier_id: Int, pause }),
  success: List(Struct({ d_id: Int, o_id: Int }))
}) {}

export class StockLevel extends Query.make("StockLevel", {
  payload: Struct({ w_id: Int, d_id: Int, threshold: Int }),
  success: Int
}) {}

// These queries are not derived from TPC-C, and the benchmark does not call them.

export class Totals extends Query.make("Totals", {
  payload: Int,
  success: Struct({ ytd: Int, districts: List(Districts.document) })
}) {}

export class NewestOrders extends Query.make("NewestOrders", {
  payload: Struct({ w_id: Int, d_id: Int }),
  success: Struct({ next_o_id: Int, waiting: Int, orders: List(Orders.document) })
}) {}

export class LowStock extends Query.make("LowStock", {
  payload: Struct({ w_id: Int, d_id: Int, threshold: Int }),
  success: List(Struct({ i_id: Int, quantity: Int }))
}) {}

export class Search extends Query.make("Search", { payload: Text, success: List(Text) }) {}
