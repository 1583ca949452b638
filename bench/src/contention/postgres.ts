/** PostgreSQL in the contention benchmarks: one statement per operation, and one connection per caller. */
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import { connectPostgres, servePostgres } from "../postgres.ts"
import { initialStock, jobCount } from "./contention.ts"

export { version } from "../postgres.ts"

export const serve = () => servePostgres("disk")

export const connect: Contender["connect"] = async (port) => {
  const sql = connectPostgres(port)
  await sql.unsafe(`
    create table products (id text primary key, stock int);
    insert into products values ('lamp', ${initialStock});
    create table jobs (id int primary key, due timestamptz);
    create index on jobs (due);
    insert into jobs select generate_series(1, ${jobCount}), now();
    analyze`)
  const decrementStock = () =>
    sql`update products set stock = stock - 1 where id = 'lamp' and stock >= 1`
  // As in `distri.ts`, the first job is taken even if it is not due yet, so the queue never runs empty.
  const takeJob = () => sql`
          update jobs set due = now() + interval '1 minute'
          where id = (select id from jobs order by due limit 1 for update skip locked) returning *`
  const task = new URL(import.meta.url).searchParams.get("task")
  return loopPromise(task === "decrement" ? decrementStock : takeJob)
}
