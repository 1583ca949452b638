/** PostgreSQL in `search`: a stored `tsvector` without stemming, and one prepared statement. */
import type { Contender } from "../Benchmark.ts"
import { connectPostgres, servePostgres } from "../postgres.ts"
import { draw, measure, pageSize } from "./texts.ts"

export { version } from "../postgres.ts"

export const connect: Contender["connect"] = async () => {
  const sql = connectPostgres(await servePostgres("memory"), 1)
  const drawn = draw()
  await sql.unsafe(`
    create unlogged table texts (_id text primary key, subject text, body text,
      words tsvector generated always as (to_tsvector('simple', subject || ' ' || body)) stored);
    set max_parallel_workers_per_gather = 0;
    set jit = off`)
  for (let at = 0; at < drawn.texts.length; at += 1000)
    await sql`insert into texts ${sql(drawn.texts.slice(at, at + 1000))}`
  await sql`create index search on texts using gin (words)`
  await sql`vacuum analyze texts`
  const [size] =
    await sql`select pg_relation_size('search') + sum(pg_column_size(words)) as bytes from texts`
  return measure(drawn, Number(size!["bytes"]), async (words) => {
    const query = `${words.join(" & ")}:*`
    const rows = await sql`
      select _id, subject, body from texts where words @@ ${query}::tsquery
      order by ts_rank(words, ${query}::tsquery, 1) desc limit ${pageSize}`
    return rows.map(({ _id }) => _id)
  })
}
