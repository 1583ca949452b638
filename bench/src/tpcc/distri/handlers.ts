/** The transactions on Distri. They read and write one document at a time, as an application would. */
import { db } from "@distri/core"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { brandOf, districts, middleOf, quantityAfter, range, totalOf } from "../spec.ts"
import * as Api from "./api.ts"
import {
  Customers,
  Districts,
  History,
  ids,
  Items,
  NewOrders,
  OrderLines,
  Orders,
  Stock,
  Warehouses
} from "./model.ts"

const now = Effect.map(Clock.currentTimeMillis, (ms) => new Date(ms))

const wait = ({ ms, url }: typeof Api.Pause.Type) =>
  url ? Effect.promise(() => fetch(`${url}/${ms}`).then((reply) => reply.text())) : Effect.sleep(ms)

const findCustomer = Effect.fnUntraced(function* (
  w_id: number,
  d_id: number,
  customer: number | string
) {
  if (typeof customer === "number")
    return yield* db(Customers).getOrFail(ids.customer(w_id, d_id, customer))
  return middleOf(
    yield* db(Customers).find({ filter: { w_id, d_id, last: customer }, sort: [["first", 1]] })
  )
})

export const newOrder = Api.NewOrder.toLayer(function* ({ w_id, d_id, c_id, lines, pause }) {
  if (pause?.at === "start") yield* wait(pause)
  const warehouse = yield* db(Warehouses).getOrFail(ids.warehouse(w_id))
  const district = yield* db(Districts).getOrFail(ids.district(w_id, d_id))
  const { credit, discount, last } = yield* db(Customers).getOrFail(ids.customer(w_id, d_id, c_id))
  const o_id = district.next_o_id
  const order = { _id: ids.order(w_id, d_id, o_id), w_id, d_id, o_id }
  const entry_d = yield* now
  const all_local = lines.every(({ supply_w_id }) => supply_w_id === w_id)
  yield* db(Districts).update(district._id, { set: { next_o_id: o_id + 1 } })
  yield* db(Orders).add({
    ...order,
    c_id,
    entry_d,
    carrier_id: null,
    ol_cnt: lines.length,
    all_local
  })
  yield* db(NewOrders).add(order)
  if (pause?.at === "middle") yield* wait(pause)

  const shown = []
  for (const [at, { i_id, quantity, supply_w_id }] of lines.entries()) {
    const item = Option.getOrUndefined(yield* db(Items).get(ids.item(i_id)))
    if (item === undefined) return yield* new Api.InvalidItem({ i_id })
    const stock = yield* db(Stock).getOrFail(ids.stock(supply_w_id, i_id))
    const left = quantityAfter(stock.quantity, quantity)
    const amount = quantity * item.price
    yield* db(Stock).update(stock._id, {
      set: { quantity: left },
      inc: { ytd: quantity, order_cnt: 1, remote_cnt: supply_w_id === w_id ? 0 : 1 }
    })
    yield* db(OrderLines).add({
      _id: ids.line(w_id, d_id, o_id, at + 1),
      w_id,
      d_id,
      o_id,
      number: at + 1,
      i_id,
      supply_w_id,
      delivery_d: null,
      quantity,
      amount,
      dist_info: stock.dist[d_id - 1]!
    })
    shown.push({
      name: item.name,
      stock: left,
      brand: brandOf(item.data, stock.data),
      price: item.price,
      amount
    })
  }
  if (pause?.at === "end") yield* wait(pause)
  const total = totalOf(
    shown.reduce((sum, { amount }) => sum + amount, 0),
    discount,
    warehouse.tax + district.tax
  )
  return {
    o_id,
    entry_d,
    last,
    credit,
    discount,
    w_tax: warehouse.tax,
    d_tax: district.tax,
    total,
    lines: shown
  }
})

export const payment = Api.Payment.toLayer(function* ({
  w_id,
  d_id,
  c_w_id,
  c_d_id,
  amount,
  pause,
  ...input
}) {
  if (pause?.at === "start") yield* wait(pause)
  const warehouse = yield* db(Warehouses).getOrFail(ids.warehouse(w_id))
  const district = yield* db(Districts).getOrFail(ids.district(w_id, d_id))
  const customer = yield* findCustomer(c_w_id, c_d_id, input.customer)
  yield* db(Warehouses).update(warehouse._id, { inc: { ytd: amount } })
  yield* db(Districts).update(district._id, { inc: { ytd: amount } })
  if (pause?.at === "middle") yield* wait(pause)

  const { c_id } = customer
  const balance = customer.balance - amount
  const isBad = customer.credit === "BC"
  const data = isBad
    ? `${c_id} ${c_d_id} ${c_w_id} ${d_id} ${w_id} ${amount} ${customer.data}`.slice(0, 500)
    : ""
  yield* db(Customers).update(customer._id, {
    set: isBad ? { balance, data } : { balance },
    inc: { ytd_payment: amount, payment_cnt: 1 }
  })
  const date = yield* now
  yield* db(History).add({
    c_w_id,
    c_d_id,
    c_id,
    w_id,
    d_id,
    date,
    amount,
    data: `${warehouse.name}    ${district.name}`
  })
  if (pause?.at === "end") yield* wait(pause)
  return { date, warehouse, district, customer: { ...customer, balance, data: data.slice(0, 200) } }
})

export const orderStatus = Api.OrderStatus.toLayer(function* ({ w_id, d_id, ...input }) {
  const customer = yield* findCustomer(w_id, d_id, input.customer)
  const [order] = yield* db(Orders).find({
    filter: { w_id, d_id, c_id: customer.c_id },
    sort: [["o_id", -1]],
    limit: 1
  })
  const lines = yield* db(OrderLines).find({ filter: { w_id, d_id, o_id: order!.o_id } })
  return { ...customer, ...order!, lines }
})

export const delivery = Api.Delivery.toLayer(function* ({ w_id, carrier_id, pause }) {
  if (pause?.at === "start") yield* wait(pause)
  const delivery_d = yield* now
  const delivered = []
  for (const d_id of range(districts)) {
    if (d_id === 5 && pause?.at === "middle") yield* wait(pause)
    const oldest = yield* db(NewOrders).findOneAndDelete({ w_id, d_id }, { sort: [["o_id", 1]] })
    if (Option.isNone(oldest)) continue
    const { _id, o_id } = oldest.value
    const { c_id } = yield* db(Orders).getOrFail(_id)
    const lines = yield* db(OrderLines).find({ filter: { w_id, d_id, o_id } })
    const balance = lines.reduce((sum, { amount }) => sum + amount, 0)
    yield* db(Orders).update(_id, { set: { carrier_id } })
    yield* db(OrderLines).updateAll({ w_id, d_id, o_id }, { set: { delivery_d } })
    yield* db(Customers).update(ids.customer(w_id, d_id, c_id), {
      inc: { balance, delivery_cnt: 1 }
    })
    delivered.push({ d_id, o_id })
  }
  if (pause?.at === "end") yield* wait(pause)
  return delivered
})

/** The filter for the low stock of the items in a district's last 20 orders. */
const lowStockFilter = Effect.fnUntraced(function* ({
  w_id,
  d_id,
  threshold
}: Record<"w_id" | "d_id" | "threshold", number>) {
  const { next_o_id } = yield* db(Districts).getOrFail(ids.district(w_id, d_id))
  const items = yield* db(OrderLines).distinct("i_id", {
    w_id,
    d_id,
    o_id: { $gte: next_o_id - 20, $lt: next_o_id }
  })
  return { _id: { $in: items.map((i_id) => ids.stock(w_id, i_id)) }, quantity: { $lt: threshold } }
})

export const stockLevel = Api.StockLevel.toLayer(function* (input) {
  return yield* db(Stock).count(yield* lowStockFilter(input))
})

export const lowStock = Api.LowStock.toLayer(function* (input) {
  return yield* db(Stock).find({ filter: yield* lowStockFilter(input), sort: [["quantity", 1]] })
})

export const totals = Api.Totals.toLayer(function* (w_id) {
  const { ytd } = yield* db(Warehouses).getOrFail(ids.warehouse(w_id))
  return { ytd, districts: yield* db(Districts).find({ filter: { w_id }, sort: [["ytd", -1]] }) }
})

export const newestOrders = Api.NewestOrders.toLayer(function* ({ w_id, d_id }) {
  const { _id, next_o_id } = yield* db(Districts).getOrFail(ids.district(w_id, d_id))
  const orders = yield* db(Orders).find({
    filter: { _id: { $prefix: `${_id}-` } },
    sort: [["_id", -1]],
    limit: 20
  })
  return { next_o_id, waiting: yield* db(NewOrders).count({ w_id, d_id }), orders }
})

export const search = Api.Search.toLayer(function* (text) {
  const found = yield* db(Customers).find({ filter: { $search: { text, fields: ["data"] } } })
  return found.map(({ _id }) => _id)
})
