/** Creates the tables of a cloud, and checks that a schema holds those of this one. */
import * as Effect from "effect/Effect"
import { similarName } from "@distri/rpc/base/similarName"
import type { Statement } from "../sql/statements.ts"
import * as Tables from "../sql/tables.ts"
import { type Connection, queryJson, send } from "./connection.ts"
import { lockTimedOut, refused } from "./failure.ts"

/** The row of the table `cloud`. A table of another program has none of these fields. */
export interface Cloud {
  readonly format: number
  readonly cluster: string
  readonly log: string
}

interface Found {
  readonly role: string
  readonly database: string
  readonly exists: boolean
  readonly may_create: boolean
  readonly may_execute: boolean
  readonly tables: ReadonlyArray<{
    readonly name: string
    readonly is_logged: boolean
    readonly may_write: boolean
    readonly hides_rows: boolean
  }>
}

const findSql = `select to_json(f) from (select quote_ident(current_user) as role,
    quote_ident(current_database()) as database, n.oid is not null as exists,
    coalesce(has_schema_privilege(n.oid, 'create'), has_database_privilege(current_database(), 'create')) as may_create,
    not exists (select from pg_proc p where pronamespace = n.oid and not has_function_privilege(p.oid, 'execute')
      and proname = any('{${Tables.functionNames.map((name) => `${name}_2`)}}')) as may_execute,
    array(select to_json(t) from (select relname as name, relpersistence = 'p' as is_logged,
        row_security_active(c.oid) as hides_rows,
        has_schema_privilege(n.oid, 'usage') and (select bool_and(has_table_privilege(c.oid, p))
          from unnest('{select,insert,update,delete}'::text[]) p) as may_write
      from pg_class c where relnamespace = n.oid and relkind in ('r', 'p', 'v', 'm', 'f') order by 1) t) as tables
  from (select) one left join pg_namespace n on nspname = $1) f`

const find = (connection: Connection, name: string) => queryJson<Found>(connection, findSql, name)

/** The errors of a node that creates the tables at the same time as another. */
const duplicates = new Set<string | undefined>(["23505", "42P06", "42P07", "42710"])

/** Reads only the catalog, so it needs no privilege on the other schemas. */
const otherCloudsSql = `to_json(array(select nspname::text from pg_namespace n where nspname <> $1
  and array(select relname::text from pg_class where relnamespace = n.oid and relkind in ('r', 'p'))
    @> '{${Tables.names}}'::text[] order by 1))`

export const isEmpty = (connection: Connection, name: string) =>
  Effect.map(find(connection, name), ({ tables }) => tables.length === 0)

/** Numbered schemas are no misspellings of each other. */
const lettersOf = (name: string) => name.replaceAll(/\d/g, "")

/** Creates the schema if it is missing, and the tables if it is empty. */
export const create = Effect.fnUntraced(function* (
  connection: Connection,
  name: string,
  cluster: string,
  isNamed: boolean
) {
  const others = yield* queryJson<ReadonlyArray<string>>(connection, otherCloudsSql, name)
  const listed = `${others.slice(0, 10).join(", ")}${others.length > 10 ? ", and more" : ""}`
  // Several clouds may share a database, but a url without a schema has probably lost its parameter.
  if (others.length > 0 && !isNamed)
    return yield* refused(
      `no schema is named, and this database has Distri's tables in: ${listed}. Add ?schema=NAME to the url, or for a new cloud ?schema=${name}`
    )
  const similar = similarName(
    name,
    others.filter((other) => lettersOf(other) !== lettersOf(name))
  )
  if (similar !== undefined && !(yield* find(connection, name)).exists)
    return yield* refused(
      `the schema ${name} does not exist, but ${similar} has Distri's tables. Correct ?schema=NAME in the url, or the option schema. For a new cloud, first run "create schema ${name}"`
    )
  if (!(yield* fillIfEmpty(connection, name, Tables.create(name, cluster)))) return
  const isNew = `the schema ${name} had no tables, so this is a new cloud`
  if (others.length === 0)
    return yield* Effect.logInfo(
      `${isNew}; if it should have data, check the url and the option schema`
    )
  yield* Effect.logWarning(
    `${isNew}, but this database has Distri's tables in another schema: ${listed}. If this node should use that data, stop it, and correct ?schema=NAME in DISTRI_ENGINE, or the option schema`
  )
})

/** Returns whether it was empty. */
const fillIfEmpty = Effect.fnUntraced(function* (
  connection: Connection,
  name: string,
  statements: ReadonlyArray<Statement>
) {
  const { database, exists, may_create, role, tables } = yield* find(connection, name)
  if (tables.length > 0) return false
  if (!may_create)
    return yield* refused(
      exists
        ? `the role may not create tables in the schema ${name}; run "grant usage, create on schema ${name} to ${role}"`
        : `the role may not create the schema ${name}; in the database ${database}, run "create schema ${name} authorization ${role}"`
    )
  // Even with `if not exists`, creating a schema takes a privilege.
  const schema = exists ? [] : [{ sql: `create schema "${name}"` }]
  yield* send(connection, [...schema, ...statements]).pipe(
    Effect.catchIf(
      ({ code }) => duplicates.has(code),
      () => Effect.void
    )
  )
  return true
})

/** The only table of a schema from the start of a copy until its commit. */
export const copyMark = "unfinished_copy"

/** Fails if the schema has other tables than the mark of a copy. */
export const requireEmpty = (connection: Connection, name: string) =>
  Effect.flatMap(find(connection, name), ({ tables }) =>
    tables.every((table) => table.name === copyMark)
      ? Effect.void
      : refused(
          `the schema ${name} already has tables, so nothing was copied; name another one with ?schema=NAME, or if nothing in it is needed, run "drop schema ${name} cascade"`
        )
  )

/** Marks a new or empty schema, and begins the transaction of the one copy that may fill it (PG23). */
export const beginCopy = Effect.fnUntraced(function* (connection: Connection, name: string) {
  const mark = `"${name}".${copyMark}`
  yield* fillIfEmpty(connection, name, [{ sql: `create table ${mark} ()` }])
  yield* requireEmpty(connection, name)
  // The wait is for the server to notice that an interrupted copy has gone.
  const lock = [
    "begin isolation level read committed",
    "set local lock_timeout = '4s'",
    `lock table ${mark}`
  ].map((sql) => ({ sql }))
  yield* send(connection, lock).pipe(
    Effect.catchIf(
      ({ code }) => code === lockTimedOut,
      () => refused(`another copy into the schema ${name} is running; wait for its end, or stop it`)
    )
  )
})

/** Fails unless this release can keep the cloud `cluster`, or if that is absent any cloud, in the schema (PG13). */
export const check = Effect.fnUntraced(function* (
  connection: Connection,
  name: string,
  cluster?: string
) {
  const { may_execute, role, tables } = yield* find(connection, name)
  if (tables.length === 0)
    return yield* refused(
      `the schema ${name} has no tables; check that this is the server of the cloud, or restore them`
    )
  if (tables.some((table) => table.name === copyMark))
    return yield* refused(
      `a copy into the schema ${name} is running, or has not succeeded; wait for its end, or run "distri engine copy" again, or "distri engine move" if that began it. To start with an empty database instead, run "drop table ${name}.${copyMark}"`
    )
  const foreign = refused(
    `the schema ${name} has tables that are not Distri's, such as ${tables[0]!.name}; name a new or empty one with the option schema`
  )
  const own = tables.filter((table) => [...Tables.names, "eras"].includes(table.name))
  if (!own.some((table) => table.name === "cloud")) return yield* foreign
  if (!own.every(({ may_write }) => may_write))
    return yield* refused(
      `the role may not change the tables of the schema ${name}; run "grant usage on schema ${name} to ${role}; grant select, insert, update, delete on all tables in schema ${name} to ${role}"`
    )
  if (!may_execute)
    return yield* refused(
      `the role may not run the functions of the schema ${name}; run "grant execute on all functions in schema ${name} to ${role}"`
    )
  const secured = own.find(({ hides_rows }) => hides_rows)?.name
  if (secured !== undefined)
    return yield* refused(
      `row-level security may hide rows of ${name}.${secured} from the role; run "alter table ${name}.${secured} disable row level security", or use the role that owns it`
    )
  const cloud = yield* queryJson<Cloud | null>(
    connection,
    `select to_json(c) from "${name}".cloud c limit 1`
  )
  if (cloud?.format === undefined) return yield* foreign
  if (cloud.format > Tables.format)
    return yield* refused(
      `the tables of the schema ${name} have format ${cloud.format}, and this release knows format ${Tables.format}; run the newer release on this node`
    )
  if (cluster !== undefined && cloud.cluster !== cluster)
    return yield* refused(
      `the schema ${name} belongs to the cloud "${cloud.cluster}", and this node to "${cluster}"; name another schema, or correct the option cluster`
    )
  const missing = Tables.names.find((table) => !own.some((each) => each.name === table))
  if (missing !== undefined)
    return yield* refused(
      `the table ${name}.${missing} is missing; restore the schema from a backup`
    )
  const unlogged = own.find(({ is_logged }) => !is_logged)
  if (unlogged !== undefined)
    return yield* refused(
      `the table ${name}.${unlogged.name} is unlogged, so a crash empties it; run "alter table ${name}.${unlogged.name} set logged"`
    )
  return cloud
})
