/**
 * Transfers on Hono: `node hono.ts POSTGRES_PORT POOL_SIZE [interactive]`. It sends its port to its parent.
 *
 * A transfer is one call of a stored function. With `interactive` its logic is in the application, as Distri's
 * is, which takes four round trips.
 */
import { serve } from "@hono/node-server"
import { Hono } from "hono"
import { HTTPException } from "hono/http-exception"
import { connectPostgres } from "../postgres.ts"

const sql = connectPostgres(Number(process.argv[2]), Number(process.argv[3]))
const checkViolation = "23514"

const stored = async (from: number, to: number, amount: number) => {
  const [row] = await sql`select transfer(${from}, ${to}, ${amount})`.catch((error) => {
    throw error.code === checkViolation ? new HTTPException(422) : error
  })
  return Number(row!["transfer"])
}

const interactive = (from: number, to: number, amount: number) =>
  sql.begin(async (tx) => {
    const rows =
      await tx`select balance from accounts where id in (${from}, ${to}) order by id for update`
    if (rows.length < 2) throw new HTTPException(404)
    const balance = Number(rows[from < to ? 0 : 1]!["balance"]) - amount
    if (balance < 0) throw new HTTPException(422)
    await Promise.all([
      tx`update accounts set balance = ${balance} where id = ${from}`,
      tx`update accounts set balance = balance + ${amount} where id = ${to}`
    ])
    return balance
  })

const transfer = process.argv.includes("interactive") ? interactive : stored

const app = new Hono().post("/transfers", async (c) => {
  const { amount, from, to } = await c.req.json<Record<"amount" | "from" | "to", number>>()
  if (![amount, from, to].every(Number.isSafeInteger) || amount <= 0) throw new HTTPException(400)
  return c.json({ balance: await transfer(from, to, amount) })
})

process.once("disconnect", () => process.exit())
serve({ fetch: app.fetch, hostname: "127.0.0.1", port: 0 }, ({ port }) => process.send!(port))
