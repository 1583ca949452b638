/** pgvector in `vectors`, with prepared statements: an exact scan, or with `hnsw` an iterative scan of a graph. */
import type { Contender } from "../Benchmark.ts"
import { times } from "../limits/operations.ts"
import { connectPostgres, servePostgres } from "../postgres.ts"
import { count, dimensions, type Find, limit, load, measure, queryCount } from "./embeddings.ts"

export { version } from "../postgres.ts"

const hasGraph = new URL(import.meta.url).searchParams.has("hnsw")

const textOf = (vector: Float32Array) => `[${Array.from(vector, (value) => value.toPrecision(7))}]`

export const connect: Contender["connect"] = async () => {
  const embeddings = load()
  const sql = connectPostgres(await servePostgres("memory"), 1)
  await sql`create extension vector`.catch(() => {
    throw new Error("skipped, pgvector is not installed; POSTGRES_BIN can name another PostgreSQL")
  })
  await sql.unsafe(`
    create unlogged table items (id int, of10 int, of100 int, embedding vector(${dimensions}));
    set max_parallel_workers_per_gather = 0; set jit = off; set random_page_cost = 1.1;
    set maintenance_work_mem = '1GB'; set hnsw.iterative_scan = relaxed_order`)
  for (let first = 0; first < count; first += 1000) {
    const rows = times(1000, (at) => {
      const id = first + at
      return { id, of10: id % 10, of100: id % 100, embedding: textOf(embeddings.vectorOf(id)) }
    })
    await sql`insert into items ${sql(rows)}`
  }
  // The vectors have the length 1, so the inner product, which is pgvector's fastest operator, gives the cosine.
  await sql.unsafe(
    hasGraph
      ? "create index on items using hnsw (embedding vector_ip_ops); set enable_seqscan = off"
      : "create index on items (of10); create index on items (of100)"
  )
  await sql`vacuum analyze items`
  const [size] = await sql`select pg_total_relation_size('items') as bytes`
  const queries = times(queryCount, (q) => textOf(embeddings.queryOf(q)))
  const find: Find = async (q, tenants) => {
    const where = tenants === 1 ? sql`` : sql`where ${sql(`of${tenants}`)} = ${q % tenants}`
    const rows = await sql`
      select id, embedding <#> ${queries[q]!}::vector as distance from items ${where} order by 2 limit ${sql.unsafe(`${limit}`)}`
    return rows.map(({ id }) => id)
  }
  const bytes = Number(size!["bytes"]) / count
  return measure(embeddings, find, { bytesPerDocument: bytes, bytesPerVector: bytes })
}
