/** The way to the server: a pool of checked connections, whose failures become `Unavailable`. `server/` has the parts. */
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import * as Pool from "effect/Pool"
import * as Queue from "effect/Queue"
import type * as Scope from "effect/Scope"
import * as Latch from "effect/Latch"
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import type { PostgresOptions } from "./PostgresOptions.ts"
import { type Connection, overrideSql, queryJson, inSqlTransaction } from "./connection.ts"
import * as Connector from "./connector.ts"
import { explain, type Failure, poolSize } from "./failure.ts"
import * as Migrator from "./migrator.ts"
import * as Options from "./options.ts"
import * as Problems from "./problems.ts"
import * as Schema from "./schema.ts"
import type { Rows, Send, Statement } from "../sql/statements.ts"
import * as Eras from "../sql/eras.ts"
import { within } from "./connector.ts"
import * as Copies from "./copies.ts"

/** A statement waits for a lock for 4 s at most. */
export interface Server {
  /** Quoted, for SQL. */
  readonly schema: string
  /** The id of the log. */
  readonly log: string
  readonly historyMs: number
  /** Runs one statement. Default timeout 10 s. */
  readonly query: (statement: Statement, timeoutMs?: number) => Effect.Effect<Rows, Unavailable>
  /** A connection for a transaction. Unless the scope ends with success, it is closed, which rolls back. */
  readonly reserve: Effect.Effect<Send, Unavailable, Scope.Scope>
  /** Passes on the versions of new commits until the connection fails. Behind a pooler, there are none. */
  readonly listen: (onCommit: (version: number) => void) => Effect.Effect<never, Unavailable>
}

/** With what the monitor needs. */
export interface Opened extends Server {
  readonly config: Options.Config
  readonly connector: Connector.Connector
  readonly problems: Problems.Problems
}

export const unavailable = new Unavailable({ reason: "NoLeader" })

/** Keeps the callers that retry from opening connections as fast as the server refuses them. */
const refusalDelayMs = 100

const begin = { sql: "begin isolation level read committed" }
const commit = { sql: "commit" }

export const open = Effect.fnUntraced(function* (
  options: PostgresOptions,
  cluster: string,
  beforeEmptyStart?: Effect.Effect<void>
) {
  const config = yield* Options.resolve(options)
  const { historyMs, name } = config
  const connector = Connector.make(config)
  const { cloud, hasEraEnded, isMigrating, isPooled } = yield* Connector.start(
    connector,
    config,
    cluster,
    beforeEmptyStart
  )
  const problems = yield* Problems.make(connector, name)
  const { fail } = problems
  const overrides = { sql: overrideSql(name, /* isLocal */ true) }
  const eras = yield* makeEras(connector, problems, name, hasEraEnded)
  if (isMigrating) yield* Migrator.finish(connector, name)
  const { pool, discard } = yield* makePool(connector, eras, name, cluster)

  const sendOn = (connection: Connector.Checked, driver = connection.driver) => {
    const batch = (statements: ReadonlyArray<Statement>) =>
      Effect.matchEffect(driver.batch(statements), {
        onSuccess: (results) => Effect.succeed(results.map(({ rows }) => rows)),
        onFailure: discard(connection)
      })
    // A pooler would hand the settings of a session to its other clients, so each transaction sets its own.
    return (statements: ReadonlyArray<Statement>) =>
      connection.isPooled && statements[0]?.sql.startsWith("begin")
        ? Effect.map(batch(statements.toSpliced(1, 0, overrides)), (all) => all.toSpliced(1, 1))
        : batch(statements)
  }
  const queryOn = (connection: Connector.Checked, statement: Statement) =>
    connection.isPooled
      ? Effect.map(sendOn(connection)([begin, statement, commit]), ([, rows]) => rows!)
      : Effect.matchEffect(connection.driver.query(statement.sql, statement.params), {
          onSuccess: ({ rows }) => Effect.succeed(rows),
          onFailure: discard(connection)
        })

  const server: Opened = {
    schema: `"${name}"`,
    log: cloud.log,
    historyMs,
    config,
    connector,
    problems,
    query: (statement, timeoutMs = 10_000) =>
      Pool.use(pool, (connection) => queryOn(connection, statement)).pipe(
        Connector.within(timeoutMs),
        Effect.catch(fail)
      ),
    reserve: Effect.gen(function* () {
      const connection = yield* Pool.get(pool).pipe(Effect.catch(fail))
      yield* Effect.addFinalizer((exit) =>
        exit._tag === "Success" && !connection.socket.destroyed
          ? problems.clear
          : Pool.invalidate(pool, connection)
      )
      const send = sendOn(connection, yield* connection.driver.pin)
      return (statements, timeoutMs) =>
        send(statements).pipe(
          timeoutMs === undefined ? identity : Connector.within(timeoutMs),
          Effect.catch(fail)
        )
    }),
    listen: (onCommit) =>
      isPooled ? Effect.never : listen(connector, name, onCommit).pipe(Effect.catch(fail))
  }
  return server
})

const makePool = Effect.fnUntraced(function* (
  { connect }: Connector.Connector,
  eras: Keeper,
  name: string,
  cluster: string
) {
  const runFork = Effect.runForkWith(yield* Effect.context<never>())
  const acquire = Effect.tap(connect, (connection) => {
    connection.socket.once("close", () => runFork(Pool.invalidate(pool, connection)))
    return Schema.check(connection, name, cluster).pipe(
      Effect.andThen(eras.check(connection)),
      Connector.within(10_000)
    )
  }).pipe(Effect.tapError(() => Effect.sleep(refusalDelayMs)))
  const pool: Pool.Pool<Connector.Checked, Failure> = yield* Pool.makeWithTTL({
    acquire,
    min: 0,
    max: poolSize,
    timeToLive: "1 minute"
  })
  /** The next connection is checked, so it tells if the error has come from a changed server. */
  const discard = (connection: Connector.Checked) => (error: Error) =>
    Pool.invalidate(pool, connection).pipe(
      Effect.andThen(eras.onError(error)),
      Effect.andThen(Effect.fail(error))
    )
  return { pool, discard }
})

const listen = Effect.fnUntraced(function* (
  { connect }: Connector.Connector,
  channel: string,
  onCommit: (version: number) => void
) {
  const { driver, socket } = yield* connect
  const notifications = yield* driver.listen(channel)
  // Otherwise the driver would wait for the reply to UNLISTEN.
  yield* Effect.addFinalizer(() => Effect.sync(() => socket.destroy()))
  for (;;) onCommit(Number((yield* Queue.takeAll(notifications)).at(-1)!.payload))
}, Effect.scoped)

export type Keeper = Effect.Success<ReturnType<typeof makeEras>>

const retryMs = 250
/** How long a starting node waits for the commit. */
const startMs = 5000

/**
 * Begins a new era when the last has ended. That is a commit, which may wait for a synchronous standby.
 * So it runs beside the reads, and only writes wait for it.
 */
const makeEras = Effect.fnUntraced(function* (
  { connect }: Connector.Connector,
  { fail }: Problems.Problems,
  name: string,
  isDueAtStart: boolean
) {
  const schema = `"${name}"`
  const isDue = Latch.makeUnsafe(isDueAtStart)
  const hasBegun = Latch.makeUnsafe(!isDueAtStart)
  const mayBegin = (connection: Connection) =>
    Effect.tap(queryJson<boolean>(connection, Eras.hasEnded(`${schema}.`)), (hasEnded) =>
      hasEnded ? Copies.check(connection, name) : Effect.void
    )
  const begin = Effect.gen(function* () {
    yield* isDue.close
    const connection = yield* connect
    if (yield* mayBegin(connection))
      yield* inSqlTransaction(connection, name, `select ${schema}.lock_2()`, Eras.next)
    yield* hasBegun.open
  }).pipe(
    Effect.scoped,
    within(10_000),
    Effect.catch(fail),
    Effect.catch(() => Effect.delay(isDue.open, retryMs))
  )
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(isDue.await, begin)))
  yield* Effect.timeoutOption(hasBegun.await, startMs)
  return {
    /** For each new connection. Fails while the tables are being filled. */
    check: (connection: Connection) => Effect.when(isDue.open, mayBegin(connection)),
    onError: (error: Error) => (explain(error).code === Eras.ended ? isDue.open : Effect.void)
  }
})
