/** The nine tables of the workload, as collections. */
import { Collection } from "@distri/core"
import * as Schema from "effect/Schema"

const { Boolean, Int, NullOr, String: Text, Struct } = Schema

/** An `_id` is one string, so the parts of a composite key are joined. Order numbers are padded, to sort by `_id`. */
export const ids = {
  item: (i: number) => `${i}`,
  warehouse: (w: number) => `${w}`,
  district: (w: number, d: number) => `${w}-${d}`,
  stock: (w: number, i: number) => `${w}-${i}`,
  customer: (w: number, d: number, c: number) => `${w}-${d}-${c}`,
  order: (w: number, d: number, o: number) => `${w}-${d}-${`${o}`.padStart(7, "0")}`,
  line: (w: number, d: number, o: number, n: number) => `${ids.order(w, d, o)}-${n}`
}

export const address = { street_1: Text, street_2: Text, city: Text, state: Text, zip: Text }

export class Items extends Collection.make("item", {
  document: Struct({ _id: Text, i_id: Int, im_id: Int, name: Text, price: Int, data: Text }),
  open: true
}) {}

export class Warehouses extends Collection.make("warehouse", {
  document: Struct({ _id: Text, w_id: Int, name: Text, ...address, tax: Int, ytd: Int }),
  open: true
}) {}

export class Districts extends Collection.make("district", {
  document: Struct({
    _id: Text,
    w_id: Int,
    d_id: Int,
    name: Text,
    ...address,
    tax: Int,
    ytd: Int,
    next_o_id: Int
  }),
  open: true
}) {}

export class Stock extends Collection.make("stock", {
  document: Struct({
    _id: Text,
    w_id: Int,
    i_id: Int,
    quantity: Int,
    dist: Schema.Array(Text),
    ytd: Int,
    order_cnt: Int,
    remote_cnt: Int,
    data: Text
  }),
  open: true
}) {}

export class Customers extends Collection.make("customer", {
  document: Struct({
    _id: Text,
    w_id: Int,
    d_id: Int,
    c_id: Int,
    first: Text,
    middle: Text,
    last: Text,
    ...address,
    phone: Text,
    since: Schema.Date,
    credit: Schema.Literals(["GC", "BC"]),
    credit_lim: Int,
    discount: Int,
    balance: Int,
    ytd_payment: Int,
    payment_cnt: Int,
    delivery_cnt: Int,
    data: Text
  }),
  indexes: [{ name: "name", keys: ["w_id", "d_id", "last", "first"] }],
  open: true
}) {}

export class History extends Collection.make("history", {
  document: Struct({
    _id: Text,
    c_w_id: Int,
    c_d_id: Int,
    c_id: Int,
    w_id: Int,
    d_id: Int,
    date: Schema.Date,
    amount: Int,
    data: Text
  }),
  open: true
}) {}

export class Orders extends Collection.make("orders", {
  document: Struct({
    _id: Text,
    w_id: Int,
    d_id: Int,
    o_id: Int,
    c_id: Int,
    entry_d: Schema.Date,
    carrier_id: NullOr(Int),
    ol_cnt: Int,
    all_local: Boolean
  }),
  indexes: [{ name: "customer", keys: ["w_id", "d_id", "c_id", "o_id"] }],
  open: true
}) {}

export class NewOrders extends Collection.make("new_order", {
  document: Struct({ _id: Text, w_id: Int, d_id: Int, o_id: Int }),
  indexes: [{ name: "order", keys: ["w_id", "d_id", "o_id"] }],
  open: true
}) {}

export class OrderLines extends Collection.make("order_line", {
  document: Struct({
    _id: Text,
    w_id: Int,
    d_id: Int,
    o_id: Int,
    number: Int,
    i_id: Int,
    supply_w_id: Int,
    delivery_d: NullOr(Schema.Date),
    quantity: Int,
    amount: Int,
    dist_info: Text
  }),
  indexes: [{ name: "order", keys: ["w_id", "d_id", "o_id"] }],
  open: true
}) {}
