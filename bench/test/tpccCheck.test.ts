import { assert, it } from "vitest"
import { check } from "../src/tpcc/check.ts"
import { Ledger } from "../src/tpcc/Ledger.ts"
import { population } from "../src/tpcc/population.ts"
import { type Row, sizeOf, type Table } from "../src/tpcc/spec.ts"

const size = sizeOf(1, 1000)

type Tables = Record<Table, Array<Row>>
type Plant = (tables: Tables, ledger: Ledger) => unknown

/** Checks the initial rows, after `plant` has changed them. */
const checkAfter = async (plant: Plant) => {
  const tables = {} as Tables
  for (const [table, rows] of population(size)) (tables[table] ??= []).push(...rows)
  const ledger = new Ledger(size)
  plant(tables, ledger)
  const scan = async function* (table: Table, fields: ReadonlyArray<string>) {
    yield tables[table].map((row) => Object.fromEntries(fields.map((field) => [field, row[field]])))
  }
  return { ...(await check(scan, size, ledger)), stored: Object.values(tables).flat().length }
}

it("the checker of bench tpcc accepts the initial rows, and counts them", async () => {
  const { rows, stored, violations } = await checkAfter(() => {})
  assert.deepEqual(violations, [])
  assert.equal(rows, stored)
})

const raise =
  (table: Table, field: string): Plant =>
  (tables) =>
    (tables[table][0]![field] += 1)

const acknowledge =
  (...reply: Parameters<Ledger["noteReply"]>): Plant =>
  (_, ledger) =>
    ledger.noteReply(...reply)

const district = { w_id: 1, d_id: 1 }
const order = { ...district, c_id: 1, lines: [{ i_id: 1, quantity: 1 }] }

it.each<[string, Plant, Array<string>]>([
  ["a warehouse's wrong total", raise("warehouse", "ytd"), ["1", "8"]],
  ["a district's wrong total", raise("district", "ytd"), ["1", "9"]],
  ["a skipped order number", raise("district", "next_o_id"), ["2"]],
  ["a gap among the new orders", ({ new_order }) => new_order.splice(1, 1), ["3", "5", "11"]],
  ["a lost order line", ({ order_line }) => order_line.pop(), ["4", "6"]],
  ["a partial delivery", ({ order_line }) => (order_line[0]!.delivery_d = null), ["7"]],
  ["a wrong balance", raise("customer", "balance"), ["10", "12"]],
  [
    "a wrong count of payments",
    raise("customer", "payment_cnt"),
    ["payment_cnt counts the history"]
  ],
  ["a wrong stock", raise("stock", "quantity"), ["the stock matches the order lines"]],
  ["a lost row", ({ stock }) => stock.pop(), ["no row is missing"]],
  [
    "a lost new-order",
    acknowledge("NewOrder", order, { o_id: size.customers + 1 }),
    ["each acknowledged new-order exactly once, and no other"]
  ],
  [
    "a lost payment",
    acknowledge("Payment", { ...district, amount: 100 }, {}),
    ["each acknowledged payment exactly once"]
  ],
  [
    "a lost delivery",
    acknowledge("Delivery", district, [{ d_id: 1, o_id: size.delivered + 1 }]),
    ["each acknowledged delivery, and no other"]
  ]
])("the checker of bench tpcc finds %s", async (_, plant, conditions) => {
  const { violations } = await checkAfter(plant)
  assert.sameMembers(
    violations.map((line) => line.split('"')[1]),
    conditions
  )
})
