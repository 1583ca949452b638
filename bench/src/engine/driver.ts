/** The peer in `postgres`: prepared statements on a pool. It has no history, no deduplication and no schema. */
import * as PgPool from "@effect/sql-pg/PgPool"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import * as Scope from "effect/Scope"
import type { Contender } from "../Benchmark.ts"
import { servePostgres, urlOf } from "../postgres.ts"
import { accountsOf, measure, note } from "./accounts.ts"

export { version } from "../postgres.ts"

const age = "((document ->> 'age')::int)"

/** The same documents as `accountsOf` makes. */
const fill = (size: number, cities: number) => [
  `create table accounts (id text collate "C", document jsonb not null) with (fillfactor = 90)`,
  `insert into accounts select id, jsonb_build_object('_id', id, 'email', n * 2654435761 % 4294967296 || '@example.com',
      'city', 'city ' || n % ${cities}, 'age', 20 + n / ${cities} % 60, 'balance', 100, 'note', '${note}')
    from generate_series(0::bigint, ${size - 1}) n, concat('a', lpad(n::text, 9, '0')) id`,
  "alter table accounts add primary key (id)",
  `create index on accounts ((document ->> 'city') collate "C", ${age}, id)`,
  `create unique index on accounts ((document ->> 'email') collate "C")`,
  "vacuum analyze",
  "checkpoint"
]

const get = "select document from accounts where id = $1"
const find = `select document from accounts where (document ->> 'city') collate "C" = $1 and ${age} >= $2
  order by ${age}, id limit 20`
const setBalance = (value: string) =>
  `update accounts set document = jsonb_set(document, '{balance}', to_jsonb(${value})) where id = $1`

export const connect: Contender["connect"] = async () => {
  const { another, anyId, anyRange, cities, size } = accountsOf(import.meta.url)
  const url = Redacted.make(urlOf(await servePostgres("disk")))
  const pool = await Effect.runPromise(
    Scope.provide(PgPool.make({ url, maxConnections: 32 }), Scope.makeUnsafe())
  )
  const sql = (text: string, ...params: ReadonlyArray<unknown>) =>
    pool.use((connection) => connection.query(text, params))
  await Effect.runPromise(Effect.forEach(fill(size, cities), (text) => sql(text)))

  const transfer = Effect.gen(function* () {
    const connection = yield* pool.reserve
    yield* Effect.addFinalizer((exit) =>
      exit._tag === "Success" ? Effect.void : Effect.ignore(connection.query("rollback"))
    )
    // In order, so that two transfers cannot deadlock.
    const ids = [anyId(), anyId()].toSorted()
    yield* connection.query("begin isolation level serializable")
    const found = yield* Effect.forEach(ids, (id) => connection.query(get, [id]))
    for (const [at, id] of ids.entries()) {
      const { balance } = found[at]!.rows[0]!["document"] as { readonly balance: number }
      yield* connection.query(setBalance("$2::int"), [id, balance + 2 * at - 1])
    }
    yield* connection.query("commit")
  })

  return measure({
    get: Effect.suspend(() => sql(get, anyId())),
    "find 20": Effect.suspend(() => sql(find, ...Object.values(anyRange()))),
    add: Effect.suspend(() => {
      const account = another()
      return sql(
        "insert into accounts values ($1, $2::jsonb)",
        account["_id"],
        JSON.stringify(account)
      )
    }),
    update: Effect.suspend(() => sql(setBalance("(document ->> 'balance')::int + 1"), anyId())),
    transaction: Effect.retry(Effect.scoped(transfer), { times: 200 })
  })
}
