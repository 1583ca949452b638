/**
 * Prepares a node for tables that may be a copy, and refuses those that a restore or a subscription still fills.
 *
 * A restore loads each table in one transaction, and creates its index afterwards. One of only the data finds the
 * indexes there, so the rows have to tell.
 */
import * as Effect from "effect/Effect"
import type { Described } from "../sql/Described.ts"
import * as Eras from "../sql/eras.ts"
import { names } from "../sql/tables.ts"
import { type Connection, queryJson } from "./connection.ts"
import { explain, Failure, refused } from "./failure.ts"

interface Table {
  readonly name: string
  readonly subscription: string | null
  readonly has_index: boolean
  readonly is_loading: boolean
}

/** In format 1, the other two have no index. */
const indexed = names.filter((name) => name !== "cloud" && name !== "leader")

const tablesSql = `select coalesce(json_agg(t), '[]') from (select relname as name,
    (select quote_ident(min(subname)) from pg_subscription s join pg_subscription_rel on srsubid = s.oid
      where srrelid = c.oid) as subscription,
    exists (select from pg_index where indrelid = c.oid) as has_index,
    exists (select from pg_stat_progress_copy join pg_locks using (pid)
      where datname = current_database() and relation = c.oid and mode = 'RowExclusiveLock') as is_loading
  from pg_class c join pg_namespace n on n.oid = relnamespace
  where nspname = $1 and relname = any('{${names}}')
    and has_schema_privilege(n.oid, 'usage') and has_table_privilege(c.oid, 'select')
    and not row_security_active(c.oid) order by 1) t`

interface Rows {
  readonly has: Readonly<Record<string, boolean>>
  readonly is_doubled: boolean
  readonly collections: ReadonlyArray<{
    readonly name: string
    readonly state: Described
    readonly has_rows: boolean
  }>
}

/** `min` takes an index, where `exists` might scan the table. */
const rowsSql = (schema: string) => `json_build_object(
  'has', json_build_object(
    'cloud', exists (select from ${schema}.cloud), 'leader', exists (select from ${schema}.leader),
    'commits', (select max(version) is not null from ${schema}.commits),
    'stored', (select min(collection) is not null from ${schema}.stored),
    'entries', (select min(index) is not null from ${schema}.entries)),
  'is_doubled', (select count(*) > 1 from ${schema}.cloud, ${schema}.leader),
  'collections', array(select to_json(c) from (select name, state,
      (select min(collection) = number from ${schema}.stored where collection >= number) is true as has_rows
    from ${schema}.catalog where state is not null) c))`

const cure = (name: string) =>
  `stop all nodes, run "drop schema ${name} cascade", and restore again`

const unfinished = (name: string, table: string, sign: string) =>
  new Failure({
    issue: `the table ${name}.${table} ${sign}, so a restore is running or has failed; wait for its end. If it has failed, ${cure(name)}`,
    mayPass: true
  })

/**
 * The lease of a copy names a node of the original, which a starting node would join (PG62). Like a renewal, this waits
 * for no standby. Returns whether the era has ended.
 */
export const endLease = ({ driver }: Connection, name: string) => {
  const sql = `update "${name}".leader set until = '-infinity' where ${Eras.hasEnded(`"${name}".`)}
    returning set_config('synchronous_commit', 'local', true)`
  return Effect.mapBoth(driver.query(sql, [], false), {
    onFailure: explain,
    onSuccess: ({ rows }) => rows.length > 0
  })
}

/** Leaves tables that are missing or forbidden to `Schema.check` (PG63, PG64). */
export const check = Effect.fnUntraced(function* (connection: Connection, name: string) {
  const tables = yield* queryJson<ReadonlyArray<Table>>(connection, tablesSql, name)
  for (const { subscription } of tables)
    if (subscription !== null)
      return yield* refused(
        `the schema ${name} is filled by the subscription ${subscription}; name its publisher in the url. To move here, stop all nodes, wait until the subscription has caught up, and run "drop subscription ${subscription}"`
      )
  if (tables.length < names.length) return
  for (const { has_index, is_loading, name: table } of tables) {
    if (is_loading) return yield* unfinished(name, table, "is being loaded")
    if (!has_index && indexed.includes(table)) return yield* unfinished(name, table, "has no index")
  }
  const { collections, has, is_doubled } = yield* queryJson<Rows>(connection, rowsSql(`"${name}"`))
  const needs: Rows["has"] = {
    stored: collections.some(({ state }) => state.size > 0),
    entries: collections.some(({ state }) => state.indexes.some(({ size }) => size > 0))
  }
  for (const [table, hasRows] of Object.entries(has))
    if (!hasRows && needs[table] !== false) return yield* unfinished(name, table, "is empty")
  if (
    is_doubled ||
    new Set(collections.map((each) => each.name)).size < collections.length ||
    collections.some(({ has_rows, state }) => has_rows && state.size === 0)
  )
    return yield* refused(
      `the schema ${name} mixes two states, as after a restore into tables that had rows; ${cure(name)}`
    )
})
