/**
 * Checks twelve consistency conditions on every row, and compares the database with the ledger. The conditions are
 * derived from TPC-C 5.11, clause 3.3.2, and have its numbers.
 *
 * It reads plain rows, so it does not rely on the aggregations of either side. No terminal may run meanwhile.
 */
import { contentOf, type Ledger } from "./Ledger.ts"
import { firstQuantity } from "./population.ts"
import { districts, type Row, type Size, type Table } from "./spec.ts"
import type { Scan } from "./System.ts"

interface Checker {
  readonly size: Size
  readonly ledger: Ledger
  /** Visits all rows of a table. Spaces separate the `fields`. */
  readonly each: (table: Table, fields: string, visit: (row: Row) => void) => Promise<void>
  readonly equal: (condition: string, where: string, actual: unknown, expected: unknown) => void
}

/** Returns the number of rows in the database, and one line for each violated condition. */
export const check = async (scan: Scan, size: Size, ledger: Ledger) => {
  const violations = new Map<string, { count: number; first: string }>()
  const counts = new Sums()
  const equal: Checker["equal"] = (condition, where, actual, expected) => {
    if (actual === expected) return
    const known = violations.get(condition) ?? {
      count: 0,
      first: `${where} has ${actual} instead of ${expected}`
    }
    violations.set(condition, { ...known, count: known.count + 1 })
  }
  const each: Checker["each"] = async (table, fields, visit) => {
    for await (const page of scan(table, fields.split(" "))) {
      counts.add(table, page.length)
      page.forEach(visit)
    }
  }

  const checker = { size, ledger, each, equal }
  const orders = await checkOrders(checker)
  const lines = await checkLines(checker, orders)
  await checkDistricts(checker, orders, lines, await checkPayments(checker, lines))
  await checkStock(checker, lines)
  await each("item", "i_id", () => {})
  const { customers, items, warehouses } = size
  const fixedCounts = {
    item: items,
    warehouse: warehouses,
    district: warehouses * districts,
    customer: warehouses * districts * customers,
    stock: warehouses * items
  }
  for (const [table, count] of Object.entries(fixedCounts))
    equal("no row is missing", table, counts.of(table), count)

  const described = Array.from(
    violations,
    ([condition, { count, first }]) => `condition "${condition}" fails ${count} times: ${first}`
  )
  return {
    rows: [...counts.values()].reduce((sum, count) => sum + count, 0),
    violations: [...described, ...ledger.wrong.slice(0, 10)]
  }
}

class Sums extends Map<string, number> {
  add(key: string, amount: number) {
    this.set(key, this.of(key) + amount)
  }
  of(key: string) {
    return this.get(key) ?? 0
  }
}

type Orders = Awaited<ReturnType<typeof checkOrders>>
type Lines = Awaited<ReturnType<typeof checkLines>>
type Payments = Awaited<ReturnType<typeof checkPayments>>

const checkOrders = async ({ each, equal, ledger, size }: Checker) => {
  const waiting = new Set<string>()
  const queues = new Map<string, { min: number; max: number; count: number }>()
  await each("new_order", "w_id d_id o_id", ({ w_id, d_id, o_id }) => {
    const { min, max, count } = queues.get(`${w_id}-${d_id}`) ?? { min: o_id, max: o_id, count: 0 }
    queues.set(`${w_id}-${d_id}`, {
      min: Math.min(min, o_id),
      max: Math.max(max, o_id),
      count: count + 1
    })
    waiting.add(`${w_id}-${d_id}-${o_id}`)
  })

  const orders = new Map<string, Row>()
  const [lastOrder, orderCount, declaredLines] = [new Sums(), new Sums(), new Sums()]
  await each("orders", "w_id d_id o_id c_id carrier_id ol_cnt", (order) => {
    const district = `${order.w_id}-${order.d_id}`
    const key = `${district}-${order.o_id}`
    orders.set(key, { ...order, lineCount: 0, lines: order.o_id > size.customers ? [] : undefined })
    lastOrder.set(district, Math.max(lastOrder.of(district), order.o_id))
    orderCount.add(district, 1)
    declaredLines.add(district, order.ol_cnt)
    equal("5", key, order.carrier_id === null, waiting.has(key))
    equal(
      "each acknowledged delivery, and no other",
      key,
      order.carrier_id !== null,
      order.o_id <= size.delivered || ledger.delivered.has(key)
    )
  })
  for (const key of waiting) equal("5", key, orders.has(key), true)
  return { orders, queues, lastOrder, orderCount, declaredLines }
}

const checkLines = async ({ each, equal, ledger }: Checker, { orders }: Orders) => {
  const [lineCount, charged, sold, sales, remoteSales] = [
    new Sums(),
    new Sums(),
    new Sums(),
    new Sums(),
    new Sums()
  ]
  await each(
    "order_line",
    "w_id d_id o_id number i_id supply_w_id delivery_d quantity amount",
    (line) => {
      const district = `${line.w_id}-${line.d_id}`
      const key = `${district}-${line.o_id}`
      const order = orders.get(key)
      lineCount.add(district, 1)
      if (order === undefined) return equal("6", `a line of ${key}`, "no order", "one")
      order.lineCount += 1
      equal("7", key, line.delivery_d === null, order.carrier_id === null)
      if (line.delivery_d !== null) charged.add(`${district}-${order.c_id}`, line.amount)
      if (order.lines === undefined) return
      order.lines[line.number - 1] = line
      sold.add(`${line.supply_w_id}-${line.i_id}`, line.quantity)
      sales.add(`${line.supply_w_id}-${line.i_id}`, 1)
      remoteSales.add(`${line.supply_w_id}-${line.i_id}`, Number(line.supply_w_id !== line.w_id))
    }
  )
  const once = "each acknowledged new-order exactly once, and no other"
  for (const [key, order] of orders) {
    equal("6", key, order.lineCount, order.ol_cnt)
    if (order.lines) equal(once, key, contentOf(order.c_id, order.lines), ledger.orders.get(key))
  }
  for (const key of ledger.orders.keys()) equal(once, key, orders.has(key), true)
  return { lineCount, charged, sold, sales, remoteSales }
}

const checkPayments = async ({ each, equal, ledger, size }: Checker, { charged }: Lines) => {
  // The keys of a warehouse, a district and a customer differ in their length.
  const [paid, payments] = [new Sums(), new Sums()]
  await each("history", "c_w_id c_d_id c_id w_id d_id amount", (row) => {
    for (const key of [
      "all",
      `${row.w_id}`,
      `${row.w_id}-${row.d_id}`,
      `${row.c_w_id}-${row.c_d_id}-${row.c_id}`
    ]) {
      paid.add(key, row.amount)
      payments.add(key, 1)
    }
  })
  const customers = size.warehouses * districts * size.customers
  equal(
    "each acknowledged payment exactly once",
    "history",
    payments.of("all"),
    customers + ledger.payments
  )
  equal(
    "each acknowledged payment exactly once",
    "the sum",
    paid.of("all"),
    customers * 1000 + ledger.paid
  )

  const deliveries = new Sums()
  await each("customer", "w_id d_id c_id balance ytd_payment payment_cnt delivery_cnt", (row) => {
    const key = `${row.w_id}-${row.d_id}-${row.c_id}`
    equal("10", key, row.balance, charged.of(key) - paid.of(key))
    equal("12", key, row.balance + row.ytd_payment, charged.of(key))
    equal("payment_cnt counts the history", key, row.payment_cnt, payments.of(key))
    deliveries.add(`${row.w_id}-${row.d_id}`, row.delivery_cnt)
  })
  return { paid, deliveries }
}

const checkDistricts = async (
  { each, equal, size }: Checker,
  { declaredLines, lastOrder, orderCount, queues }: Orders,
  { lineCount }: Lines,
  { deliveries, paid }: Payments
) => {
  const districtYtd = new Sums()
  await each("district", "w_id d_id ytd next_o_id", (row) => {
    const key = `${row.w_id}-${row.d_id}`
    const queue = queues.get(key)
    districtYtd.add(`${row.w_id}`, row.ytd)
    equal("2", key, lastOrder.of(key), row.next_o_id - 1)
    if (queue) equal("2", key, queue.max, row.next_o_id - 1)
    if (queue) equal("3", key, queue.count, queue.max - queue.min + 1)
    equal("4", key, lineCount.of(key), declaredLines.of(key))
    equal("9", key, row.ytd, paid.of(key))
    // As written, condition 11 holds only until the first delivery, so this adds the deliveries.
    equal("11", key, orderCount.of(key) - (queue?.count ?? 0), size.delivered + deliveries.of(key))
  })
  await each("warehouse", "w_id ytd", (row) => {
    equal("1", `${row.w_id}`, row.ytd, districtYtd.of(`${row.w_id}`))
    equal("8", `${row.w_id}`, row.ytd, paid.of(`${row.w_id}`))
  })
}

/** None of the twelve conditions covers the stock, where a lost update is most likely. */
const checkStock = ({ each, equal }: Checker, { remoteSales, sales, sold }: Lines) =>
  each("stock", "w_id i_id quantity ytd order_cnt remote_cnt", (row) => {
    const key = `${row.w_id}-${row.i_id}`
    const quantity =
      10 + ((((firstQuantity(row.w_id, row.i_id) - 10 - sold.of(key)) % 91) + 91) % 91)
    equal(
      "the stock matches the order lines",
      key,
      [row.quantity, row.ytd, row.order_cnt, row.remote_cnt].join(),
      [quantity, sold.of(key), sales.of(key), remoteSales.of(key)].join()
    )
  })
