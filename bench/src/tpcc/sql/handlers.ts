/**
 * The transactions in SQL, with neither validation nor idempotency keys. Writers use READ COMMITTED, and lock their
 * rows in one order. Independent statements are pipelined.
 */
/* oxlint-disable eslint/max-lines-per-function -- a transaction reads best in one piece */
import type { TransactionSql } from "postgres"
import {
  brandOf,
  districts,
  type Kind,
  middleOf,
  quantityAfter,
  range,
  type Row,
  totalOf
} from "../spec.ts"
import { connect } from "./connect.ts"

const pool = connect(process.env["TPCC_URL"]!, 8)
type Sql = TransactionSql<any>

const findCustomer = async (
  sql: Sql,
  w_id: number,
  d_id: number,
  customer: number | string
): Promise<number> =>
  typeof customer === "number"
    ? customer
    : middleOf(
        await sql`select c_id from customer where w_id = ${w_id} and d_id = ${d_id} and last = ${customer} order by first`
      ).c_id

const ints = (rows: ReadonlyArray<Row>, field: string) =>
  `{${rows.map((row) => row[field]).join()}}`

export const transactions: Record<Kind, (input: Row) => Promise<unknown>> = {
  NewOrder: ({ w_id, d_id, c_id, lines }) =>
    pool.begin(async (sql) => {
      const [[buyer], items, [district], stocks] = await Promise.all([
        sql`select w.tax, c.credit, c.discount, c.last from warehouse w, customer c
            where w.w_id = ${w_id} and c.w_id = ${w_id} and c.d_id = ${d_id} and c.c_id = ${c_id}`,
        sql`select i_id, name, price, data from item where i_id = any(${ints(lines, "i_id")}::text::int[])`,
        sql`update district set next_o_id = next_o_id + 1 where w_id = ${w_id} and d_id = ${d_id} returning tax, next_o_id - 1 as o_id`,
        sql`select w_id, i_id, quantity, dist[${d_id}] as dist_info, data
            from unnest(${ints(lines, "supply_w_id")}::text::int[], ${ints(lines, "i_id")}::text::int[]) as wanted (w_id, i_id)
            join stock using (w_id, i_id) order by w_id, i_id for update of stock`
      ])
      const { o_id } = district!
      const entry_d = new Date()
      const changed = new Map<Row, Row>()
      const added: Array<Row> = []
      const shown = (lines as Array<Row>).map(({ i_id, quantity, supply_w_id }, at) => {
        const item = items.find((row) => row.i_id === i_id)
        if (item === undefined)
          throw Object.assign(new Error("item number is not valid"), { _tag: "InvalidItem" })
        const stock = stocks.find((row) => row.i_id === i_id && row.w_id === supply_w_id)!
        const change = changed.get(stock) ?? {
          w_id: supply_w_id,
          i_id,
          quantity: stock.quantity,
          ytd: 0,
          orders: 0,
          remote: 0
        }
        changed.set(stock, change)
        change.quantity = quantityAfter(change.quantity, quantity)
        change.ytd += quantity
        change.orders += 1
        change.remote += supply_w_id === w_id ? 0 : 1
        const amount = quantity * item.price
        added.push({
          number: at + 1,
          i_id,
          supply_w_id,
          quantity,
          amount,
          dist_info: stock.dist_info
        })
        return {
          name: item.name,
          stock: change.quantity,
          brand: brandOf(item.data, stock.data),
          price: item.price,
          amount
        }
      })
      const changes = [...changed.values()]
      await Promise.all([
        sql`insert into orders values (${w_id}, ${d_id}, ${o_id}, ${c_id}, ${entry_d}, null, ${lines.length},
            ${added.every((line) => line.supply_w_id === w_id)})`,
        sql`insert into new_order values (${w_id}, ${d_id}, ${o_id})`,
        sql`update stock s set quantity = c.quantity, ytd = s.ytd + c.ytd, order_cnt = order_cnt + c.orders, remote_cnt = remote_cnt + c.remote
            from unnest(${ints(changes, "w_id")}::text::int[], ${ints(changes, "i_id")}::text::int[], ${ints(changes, "quantity")}::text::int[],
              ${ints(changes, "ytd")}::text::int[], ${ints(changes, "orders")}::text::int[], ${ints(changes, "remote")}::text::int[])
              as c (w_id, i_id, quantity, ytd, orders, remote)
            where s.w_id = c.w_id and s.i_id = c.i_id`,
        sql`insert into order_line select ${w_id}, ${d_id}, ${o_id}, number, i_id, supply_w_id, null, quantity, amount, dist_info
            from json_to_recordset(${JSON.stringify(added)}::text::json)
              as line (number int, i_id int, supply_w_id int, quantity int, amount int, dist_info text)`
      ])
      const { credit, discount, last, tax } = buyer!
      const total = totalOf(
        shown.reduce((sum, { amount }) => sum + amount, 0),
        discount,
        tax + district!.tax
      )
      return {
        o_id,
        entry_d,
        last,
        credit,
        discount,
        w_tax: tax,
        d_tax: district!.tax,
        total,
        lines: shown
      }
    }),

  /** Locks the warehouse last, because all its payments wait for that row. */
  Payment: ({ w_id, d_id, c_w_id, c_d_id, amount, ...input }) =>
    pool.begin(async (sql) => {
      const c_id = await findCustomer(sql, c_w_id, c_d_id, input.customer)
      const date = new Date()
      const note = `${c_id} ${c_d_id} ${c_w_id} ${d_id} ${w_id} ${amount} `
      const [[customer], , [district], [warehouse]] = await Promise.all([
        sql`update customer set balance = balance - ${amount}, ytd_payment = ytd_payment + ${amount}, payment_cnt = payment_cnt + 1,
              data = case credit when 'BC' then left(${note} || data, 500) else data end
            where w_id = ${c_w_id} and d_id = ${c_d_id} and c_id = ${c_id}
            returning c_id, first, middle, last, street_1, street_2, city, state, zip, phone, since, credit, credit_lim, discount, balance,
              case credit when 'BC' then left(data, 200) else '' end as data`,
        sql`insert into history select ${c_w_id}, ${c_d_id}, ${c_id}, w_id, d_id, ${date}, ${amount}, w.name || '    ' || d.name
            from warehouse w join district d using (w_id) where w_id = ${w_id} and d_id = ${d_id}`,
        sql`update district set ytd = ytd + ${amount} where w_id = ${w_id} and d_id = ${d_id} returning name, street_1, street_2, city, state, zip`,
        sql`update warehouse set ytd = ytd + ${amount} where w_id = ${w_id} returning name, street_1, street_2, city, state, zip`
      ])
      return { date, warehouse, district, customer }
    }),

  OrderStatus: ({ w_id, d_id, ...input }) =>
    pool.begin("isolation level repeatable read read only", async (sql) => {
      const c_id = await findCustomer(sql, w_id, d_id, input.customer)
      const [[customer], [order]] = await Promise.all([
        sql`select c_id, first, middle, last, balance from customer where w_id = ${w_id} and d_id = ${d_id} and c_id = ${c_id}`,
        sql`select o_id, entry_d, carrier_id, ol_cnt from orders where w_id = ${w_id} and d_id = ${d_id} and c_id = ${c_id} order by o_id desc limit 1`
      ])
      const lines = await sql`select i_id, supply_w_id, quantity, amount, delivery_d from order_line
        where w_id = ${w_id} and d_id = ${d_id} and o_id = ${order!.o_id}`
      return { ...customer, ...order, lines }
    }),

  Delivery: ({ w_id, carrier_id }) =>
    pool.begin(async (sql) => {
      const oldest = await Promise.all(
        range(districts).map(
          (d_id) =>
            sql`delete from new_order where w_id = ${w_id} and d_id = ${d_id} and o_id =
              (select o_id from new_order where w_id = ${w_id} and d_id = ${d_id} order by o_id limit 1 for update)
            returning d_id, o_id`
        )
      )
      const delivered = oldest.flat()
      const delivery_d = new Date()
      await Promise.all(
        delivered.map(
          ({ d_id, o_id }) =>
            sql`with o as (update orders set carrier_id = ${carrier_id} where w_id = ${w_id} and d_id = ${d_id} and o_id = ${o_id} returning c_id),
              l as (update order_line set delivery_d = ${delivery_d} where w_id = ${w_id} and d_id = ${d_id} and o_id = ${o_id} returning amount)
            update customer set balance = balance + (select sum(amount) from l), delivery_cnt = delivery_cnt + 1
            where w_id = ${w_id} and d_id = ${d_id} and c_id = (select c_id from o)`
        )
      )
      return delivered
    }),

  /** One statement, and so one snapshot. */
  StockLevel: async ({ w_id, d_id, threshold }) => {
    const [{ count }] = await pool<[{ count: number }]>`
      select count(*) from stock where w_id = ${w_id} and quantity < ${threshold} and i_id = any(array(
        select i_id from order_line where w_id = ${w_id} and d_id = ${d_id}
          and o_id >= (select next_o_id - 20 from district where w_id = ${w_id} and d_id = ${d_id})))`
    return count
  }
}
