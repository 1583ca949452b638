/** Records what a server has acknowledged, so that `check.ts` can compare the database with it. */
import type { Kind, Row, Size } from "./spec.ts"

export class Ledger {
  /** The `contentOf` each new order, by `warehouse-district-order`. */
  readonly orders = new Map<string, string>()
  readonly delivered = new Set<string>()
  payments = 0
  paid = 0
  /** Calls that failed, and so must have written nothing. By transaction and error. */
  readonly failures = new Map<string, { readonly count: number; readonly message: string }>()
  /** Replies that cannot be right. */
  readonly wrong: Array<string> = []
  readonly #size: Size

  constructor(size: Size) {
    this.#size = size
  }

  noteReply(kind: Kind, input: Row, reply: any): void {
    const { w_id, d_id } = input
    if (kind === "NewOrder") {
      const key = `${w_id}-${d_id}-${reply.o_id}`
      if (this.orders.has(key)) this.wrong.push(`two new-orders got the number ${key}`)
      if (this.#hasInvalidItem(input))
        this.wrong.push(`${key} has an invalid item, and did not roll back`)
      this.orders.set(key, contentOf(input.c_id, input.lines))
    } else if (kind === "Payment") {
      this.payments += 1
      this.paid += input.amount
    } else if (kind === "Delivery") {
      for (const order of reply) {
        const key = `${w_id}-${order.d_id}-${order.o_id}`
        if (this.delivered.has(key)) this.wrong.push(`${key} was delivered twice`)
        this.delivered.add(key)
      }
    } else if (kind === "OrderStatus") {
      const isWhole =
        reply.lines.length === reply.ol_cnt &&
        reply.lines.every((line: Row) => (line.delivery_d === null) === (reply.carrier_id === null))
      if (!isWhole)
        this.wrong.push(`order-status saw a part of a transaction in ${w_id}-${d_id}-${reply.o_id}`)
    }
  }

  noteRollback(input: Row): void {
    if (!this.#hasInvalidItem(input)) this.wrong.push("a valid new-order rolled back")
  }

  noteFailure(kind: Kind, { _tag, message, name }: Error & { readonly _tag?: string }): void {
    const key = `${kind}: ${_tag ?? name}`
    this.failures.set(key, { count: (this.failures.get(key)?.count ?? 0) + 1, message })
  }

  #hasInvalidItem({ lines }: Row): boolean {
    return lines.at(-1).i_id > this.#size.items
  }
}

/** An order's customer, items and quantities, as a string to compare. */
export const contentOf = (c_id: number, lines: ReadonlyArray<Row>) =>
  `${c_id}:${lines.map((line) => line.i_id * 16 + line.quantity).join()}`
