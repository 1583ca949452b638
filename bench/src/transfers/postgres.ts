/** The rivals in `transfers`: `hono.ts` on PostgreSQL. */
import type { Contender } from "../Benchmark.ts"
import { connectPostgres, servePostgres } from "../postgres.ts"
import { startHonoSite } from "../site/hono.ts"
import { accountCountOf, initialBalance, measureTransfers } from "./transfers.ts"

export { version } from "../postgres.ts"

const accountCount = accountCountOf(import.meta.url)

// The function holds no lock during a round trip. It locks the rows in the order of their ids, so it cannot deadlock.
const schema = `
  create table accounts (id int primary key, balance bigint not null check (balance >= 0))
    with (fillfactor = 90);
  insert into accounts select generate_series(0, ${accountCount - 1}), ${initialBalance};
  create function transfer(payer int, payee int, amount bigint) returns bigint language plpgsql as $$
  declare
    change bigint := case when payer < payee then -amount else amount end;
    low bigint;
    high bigint;
  begin
    update accounts set balance = balance + change where id = least(payer, payee)
      returning balance into strict low;
    update accounts set balance = balance - change where id = greatest(payer, payee)
      returning balance into strict high;
    return case when payer < payee then low else high end;
  end $$`

export const connect: Contender["connect"] = async () => {
  const port = await servePostgres("disk")
  const sql = connectPostgres(port, 1)
  await sql.unsafe(schema)
  await sql`vacuum analyze`
  await sql`checkpoint`
  return measureTransfers(await startHonoSite(import.meta.url, port), {
    accountCount,
    sum: async () => Number((await sql`select sum(balance) from accounts`)[0]!["sum"]),
    balanceOf: async (n) =>
      Number((await sql`select balance from accounts where id = ${n}`)[0]!["balance"])
  })
}
