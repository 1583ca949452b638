/**
 * The parts of the workload that both sides share: its sizes, its random numbers, and the inputs of the five
 * transactions. They are derived from TPC-C 5.11, clauses 2.4 to 2.8.
 *
 * Money is in cents, and rates are in ten-thousandths.
 */

export interface Size {
  readonly warehouses: number
  readonly items: number
  /** Per district. Each has one order at the start. */
  readonly customers: number
  /** The orders of a district that are delivered at the start. */
  readonly delivered: number
}

export const districts = 10

export const sizeOf = (warehouses: number, scale: number): Size => {
  const customers = Math.max(10, Math.round(3000 / scale))
  const items = Math.max(100, Math.round(100_000 / scale))
  return { warehouses, items, customers, delivered: Math.round(customers * 0.7) }
}

export const range = (count: number) => Array.from({ length: count }, (_, at) => at + 1)

export const alphabet = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

export class Random {
  #state: number
  constructor(seed: number) {
    this.#state = Math.imul(seed + 1, 0x9e3779b1)
  }
  /** From `low` to `high`, both included. */
  int(low: number, high: number): number {
    let x = (this.#state = (this.#state + 0x9e3779b9) | 0)
    x = Math.imul(x ^ (x >>> 16), 0x85ebca6b)
    x = Math.imul(x ^ (x >>> 13), 0xc2b2ae35)
    return low + Math.floor((((x ^ (x >>> 16)) >>> 0) / 2 ** 32) * (high - low + 1))
  }
  percent(share: number): boolean {
    return this.int(1, 100) <= share
  }
  /** NURand of clause 2.1.6. */
  skewed(a: number, c: number, low: number, high: number): number {
    return (((this.int(0, a) | this.int(low, high)) + c) % (high - low + 1)) + low
  }
  text(min: number, max = min, characters = alphabet): string {
    const codes = Buffer.allocUnsafe(this.int(min, max))
    for (let at = 0; at < codes.length; at++)
      codes[at] = characters.charCodeAt(this.int(0, characters.length - 1))
    return codes.toString("latin1")
  }
  digits(count: number): string {
    return this.text(count, count, "0123456789")
  }
  shuffled(count: number): Array<number> {
    const all = range(count)
    for (let at = count - 1; at > 0; at--) {
      const other = this.int(0, at)
      ;[all[at], all[other]] = [all[other]!, all[at]!]
    }
    return all
  }
}

/** The constants C of NURand. Those for last names differ by 65 to 119, and by neither 96 nor 112 (clause 2.1.6.1). */
export const c = { lastAtLoad: 157, lastAtRun: 223, customer: 259, item: 7911 }
const syllables = ["BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY", "ATION", "EING"]
export const lastName = (n: number) =>
  syllables[Math.floor(n / 100)]! + syllables[Math.floor(n / 10) % 10] + syllables[n % 10]
export const names = (size: Size) => Math.min(1000, size.customers)

export type Table =
  | "item"
  | "warehouse"
  | "district"
  | "stock"
  | "customer"
  | "history"
  | "orders"
  | "new_order"
  | "order_line"
export type Row = Record<string, any>

export const kinds = ["NewOrder", "Payment", "OrderStatus", "Delivery", "StockLevel"] as const
export type Kind = (typeof kinds)[number]

/** The inputs of one terminal. Its deck of 23 cards gives the minimum mix of clause 5.2.3 (see clause 5.2.4.2). */
export function* inputs(
  size: Size,
  terminal: number,
  seed: number
): Generator<readonly [Kind, Row], never> {
  const random = new Random(seed * 10_007 + terminal + 2)
  const w_id = (terminal % size.warehouses) + 1
  const ownDistrict = (Math.floor(terminal / size.warehouses) % districts) + 1
  const district = () => random.int(1, districts)
  const remote = (share: number) =>
    size.warehouses > 1 && random.percent(share)
      ? ((w_id - 1 + random.int(1, size.warehouses - 1)) % size.warehouses) + 1
      : w_id
  const customerId = () => random.skewed(1023, c.customer, 1, size.customers)
  const customer = () =>
    random.percent(60)
      ? lastName(random.skewed(255, c.lastAtRun, 0, names(size) - 1))
      : customerId()
  const make: Record<Kind, () => Row> = {
    NewOrder: () => {
      const lines = range(random.int(5, 15)).map(() => ({
        i_id: random.skewed(8191, c.item, 1, size.items),
        supply_w_id: remote(1),
        quantity: random.int(1, 10)
      }))
      if (random.percent(1)) lines.at(-1)!.i_id = size.items + 1
      return { w_id, d_id: district(), c_id: customerId(), lines }
    },
    Payment: () => {
      const [d_id, isLocal] = [district(), random.percent(85)]
      const [c_w_id, c_d_id] = isLocal ? [w_id, d_id] : [remote(100), district()]
      return { w_id, d_id, c_w_id, c_d_id, customer: customer(), amount: random.int(100, 500_000) }
    },
    OrderStatus: () => ({ w_id, d_id: district(), customer: customer() }),
    Delivery: () => ({ w_id, carrier_id: random.int(1, 10) }),
    StockLevel: () => ({ w_id, d_id: ownDistrict, threshold: random.int(10, 20) })
  }
  const deck = kinds.flatMap((kind, at) => Array<Kind>(at < 2 ? 10 : 1).fill(kind))
  for (;;)
    for (const card of random.shuffled(deck.length))
      yield [deck[card - 1]!, make[deck[card - 1]!]()]
}

// The arithmetic that both servers share.

export const quantityAfter = (stock: number, ordered: number) =>
  stock - ordered + (stock - ordered >= 10 ? 0 : 91)

export const totalOf = (amount: number, discount: number, taxes: number) =>
  Math.round(amount * (1 - discount / 1e4) * (1 + taxes / 1e4))

export const brandOf = (item: string, stock: string) =>
  item.includes("ORIGINAL") && stock.includes("ORIGINAL") ? "B" : "G"

/** Of the customers with one last name, sorted by first name. */
export const middleOf = <A>(sorted: ReadonlyArray<A>): A =>
  sorted[Math.ceil(sorted.length / 2) - 1]!
