/** One PostgreSQL server in the write benchmarks, with a transaction per value. */
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import { connectPostgres, servePostgres } from "../postgres.ts"
import { storageOf } from "./storage.ts"
import { makeKeyGenerator, value, withCountCheck } from "./writes.ts"

export { version } from "../postgres.ts"

/** The query string of this module's URL selects the storage: disk or memory. */
export const serve = () => servePostgres(storageOf(import.meta.url))

export const connect: Contender["connect"] = async (port) => {
  const sql = connectPostgres(port)
  await sql`create table entries (key text primary key, value text not null)`
  const nextKey = makeKeyGenerator()
  const count = async () => Number((await sql`select count(*) from entries`)[0]!["count"])
  const loop = loopPromise(() => sql`insert into entries values (${nextKey()}, ${value})`)
  return withCountCheck(loop, { count })
}
