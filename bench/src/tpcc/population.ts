/** The rows that each side loads before it runs. They are derived from TPC-C 5.11, clause 4.3. */
import {
  alphabet,
  c,
  districts,
  lastName,
  names,
  Random,
  range,
  type Row,
  type Size,
  type Table
} from "./spec.ts"

/** Rows of one table. */
export type Chunk = readonly [Table, ReadonlyArray<Row>]

/** A function of the key, so that the checker can tell what a stock's quantity must be. */
export const firstQuantity = (w_id: number, i_id: number) =>
  new Random(w_id * 1_000_003 + i_id).int(10, 100)

/** Yields all rows. Apart from their dates, they are the same in each run. */
export function* population(size: Size): Generator<Chunk> {
  const random = new Random(1)
  const site = () => ({ name: random.text(6, 10), ...address(random), tax: random.int(0, 2000) })
  const districtYtd = size.customers * 1000
  yield* chunks("item", size.items, (i_id) => ({
    i_id,
    im_id: random.int(1, 10_000),
    name: random.text(14, 24),
    price: random.int(100, 10_000),
    data: brand(random)
  }))
  for (const w_id of range(size.warehouses)) {
    yield ["warehouse", [{ w_id, ...site(), ytd: districts * districtYtd }]]
    yield* chunks("district", districts, (d_id) => ({
      w_id,
      d_id,
      ...site(),
      ytd: districtYtd,
      next_o_id: size.customers + 1
    }))
    yield* chunks("stock", size.items, (i_id) => ({
      w_id,
      i_id,
      quantity: firstQuantity(w_id, i_id),
      dist: range(districts).map(() => random.text(24)),
      ytd: 0,
      order_cnt: 0,
      remote_cnt: 0,
      data: brand(random)
    }))
    for (const d_id of range(districts)) {
      yield* customers(size, random, w_id, d_id)
      yield* orders(size, random, w_id, d_id)
    }
  }
}

function* customers(size: Size, random: Random, w_id: number, d_id: number): Generator<Chunk> {
  const now = new Date()
  yield* chunks("customer", size.customers, (c_id) => ({
    w_id,
    d_id,
    c_id,
    first: random.text(8, 16),
    middle: "OE",
    last: lastName(
      c_id <= names(size) ? c_id - 1 : random.skewed(255, c.lastAtLoad, 0, names(size) - 1)
    ),
    ...address(random),
    phone: random.digits(16),
    since: now,
    credit: random.percent(10) ? "BC" : "GC",
    credit_lim: 5_000_000,
    discount: random.int(0, 5000),
    balance: -1000,
    ytd_payment: 1000,
    payment_cnt: 1,
    delivery_cnt: 0,
    data: prose(random)
  }))
  yield* chunks("history", size.customers, (c_id) => ({
    c_w_id: w_id,
    c_d_id: d_id,
    c_id,
    w_id,
    d_id,
    date: now,
    amount: 1000,
    data: random.text(12, 24)
  }))
}

function* orders(size: Size, random: Random, w_id: number, d_id: number): Generator<Chunk> {
  const now = new Date()
  const buyers = random.shuffled(size.customers)
  const counts = buyers.map(() => random.int(5, 15))
  yield* chunks("orders", size.customers, (o_id) => ({
    w_id,
    d_id,
    o_id,
    c_id: buyers[o_id - 1],
    entry_d: now,
    carrier_id: o_id <= size.delivered ? random.int(1, 10) : null,
    ol_cnt: counts[o_id - 1],
    all_local: true
  }))
  yield* chunks("new_order", size.customers - size.delivered, (n) => ({
    w_id,
    d_id,
    o_id: size.delivered + n
  }))
  const keys = counts.flatMap((count, at) =>
    range(count).map((number) => [at + 1, number] as const)
  )
  yield* chunks("order_line", keys.length, (n) => {
    const [o_id, number] = keys[n - 1]!
    const isDelivered = o_id <= size.delivered
    return {
      w_id,
      d_id,
      o_id,
      number,
      i_id: random.int(1, size.items),
      supply_w_id: w_id,
      delivery_d: isDelivered ? now : null,
      quantity: 5,
      amount: isDelivered ? 0 : random.int(1, 999_999),
      dist_info: random.text(24)
    }
  })
}

function* chunks(table: Table, count: number, row: (n: number) => Row): Generator<Chunk> {
  for (let from = 0; from < count; from += 2000)
    yield [table, range(Math.min(2000, count - from)).map((n) => row(from + n))]
}

const address = (random: Random) => ({
  street_1: random.text(10, 20),
  street_2: random.text(10, 20),
  city: random.text(10, 20),
  state: random.text(2),
  zip: `${random.digits(4)}11111`
})

const brand = (random: Random) => {
  const data = random.text(26, 50)
  const at = random.int(0, data.length - 8)
  return random.percent(10) ? `${data.slice(0, at)}ORIGINAL${data.slice(at + 8)}` : data
}

const words = range(5000).map((n) => new Random(-n).text(4, 9, alphabet.slice(0, 26)))

const prose = (random: Random) =>
  range(100)
    .map(() => words[random.int(0, words.length - 1)])
    .join(" ")
    .slice(0, random.int(300, 500))
