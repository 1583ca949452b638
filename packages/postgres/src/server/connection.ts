/**
 * Opens one connection, with TLS as the URL asks.
 *
 * **Gotchas**
 *
 * An interrupted statement closes its connection, and is not cancelled. A cancel would wait for a server that may
 * never answer. It would also end a commit's wait for the synchronous standby, and so show a write that a failover loses.
 */
import * as PgConnection from "@effect/sql-pg/PgConnection"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import { readFile } from "node:fs/promises"
import * as Net from "node:net"
import { type ConnectionOptions, createSecureContext } from "node:tls"
import { lockIdleMs } from "../sql/tables.ts"
import { explain, refused } from "./failure.ts"
import type { Config } from "./options.ts"
import { type Host, isUnixSocket } from "./url.ts"

export interface Connection {
  readonly driver: PgConnection.PgConnection
  readonly host: Host
  /** Destroying it ends the connection at once. */
  readonly socket: Net.Socket
}

const keepAliveMs = 10_000

export const open = Effect.fnUntraced(function* ({ login, tls }: Config, host: Host) {
  const plain = dial(login, host, false)
  if (tls === undefined || isUnixSocket(host)) return yield* plain
  return yield* Effect.catchIf(
    dial(login, host, yield* tlsOptions(tls)),
    ({ issue }) =>
      tls.isOptional && /does not support TLS|pg_hba.conf .* SSL encryption/.test(issue),
    () => plain
  )
})

const dial = (login: Config["login"], host: Host, ssl: ConnectionOptions | false) =>
  Effect.suspend(() => {
    const { name, port } = host
    const target = isUnixSocket(host) ? { path: `${name}/.s.PGSQL.${port}` } : { host: name, port }
    let socket: Net.Socket | undefined
    // The driver asks for a second stream only to cancel a statement.
    const stream = () =>
      socket?.destroy() ??
      (socket = Net.connect(target).setNoDelay().setKeepAlive(true, keepAliveMs))
    return Effect.mapBoth(PgConnection.make({ ...login, host: name, port, ssl, stream }), {
      onFailure: explain,
      onSuccess: (driver): Connection => ({
        driver,
        host,
        socket: socket!
      })
    })
  })

/** Reads the files for each connection, so that a renewed certificate needs no restart. */
const tlsOptions = Effect.fnUntraced(function* (tls: NonNullable<Config["tls"]>) {
  const options: ConnectionOptions = {
    ...Redacted.value(tls.texts),
    rejectUnauthorized: tls.verifies
  }
  if (!tls.comparesName) options.checkServerIdentity = () => undefined
  for (const [part, file] of Object.entries(tls.files))
    if (file !== undefined)
      options[part as keyof typeof tls.files] = yield* Effect.tryPromise({
        try: () => readFile(file),
        catch: (error) => refused(`a file of the url cannot be read: ${(error as Error).message}`)
      })
  // The driver would build the context in a callback, where a bad key ends the process.
  const secureContext = yield* Effect.try({
    try: () => createSecureContext(options),
    catch: (error) => explain(error as Error)
  })
  return { ...options, secureContext }
})

/** Runs a statement that returns one JSON value. It is not prepared, so it also works behind a pooler. */
export const queryJson = <A>(
  { driver }: Connection,
  sql: string,
  ...params: ReadonlyArray<unknown>
) =>
  Effect.mapBoth(driver.queryValues(`select (${sql})::text`, params, false), {
    onFailure: explain,
    onSuccess: ([row]) => JSON.parse(row![0] as string) as A
  })

/** In place of the role's. A node has timeouts of its own, and waits for a lock until its holder counts as frozen. */
const overrides = Object.entries({
  statement_timeout: 0,
  transaction_timeout: 0,
  idle_session_timeout: 0,
  lock_timeout: lockIdleMs + 1000,
  default_transaction_isolation: "read committed"
})

/** For the session, or behind a pooler for one transaction. Older servers lack some of the settings. */
export const overrideSql = (name: string, isLocal: boolean) =>
  `select count(set_config(name, value, ${isLocal}))::int
    from (values ${overrides.map(([setting, value]) => `('${setting}', '${value}')`)}, ('search_path', '"${name}", pg_temp')) s(name, value)
    where current_setting(name, true) is not null`

/** Sends the statements as one message, so that a node that freezes holds no lock. Returns the rows of each. */
export const send = (
  { driver }: Connection,
  statements: ReadonlyArray<PgConnection.BatchStatement>
) =>
  Effect.mapBoth(driver.batch(statements), {
    onFailure: explain,
    onSuccess: (results) => results.map(({ rows }) => rows)
  })

/** Sends a transaction with the search path and the timeouts of a node. Returns the rows of its last statement. */
export const inSqlTransaction = (
  connection: Connection,
  name: string,
  ...sqls: ReadonlyArray<string>
) => {
  const begin = ["begin isolation level read committed", overrideSql(name, /* isLocal */ true)]
  const statements = [...begin, ...sqls, "commit"].map((sql) => ({ sql }))
  return Effect.map(send(connection, statements), (all) => all.at(-2)!)
}
