/** A PostgreSQL primary with a standby. Each node dials a proxy of its own, which leads to the current primary. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import * as fs from "node:fs"
import * as path from "node:path"
import * as Postgres from "../../../harness/postgres/Postgres.ts"
import * as Proxy from "../../../harness/postgres/Proxy.ts"

export type Standby = "synchronous" | "asynchronous"

export type PostgresServers = Effect.Success<ReturnType<typeof start>>

/** A standby that was away still finds the log that it lacks. */
const settings = { wal_keep_size: "256MB" }

export const start = Effect.fnUntraced(function* (
  folder: string,
  nodes: ReadonlyArray<string>,
  initial: Standby
) {
  const whole = yield* Effect.scope
  const launch = Effect.fnUntraced(function* (
    server: Effect.Effect<Postgres.Postgres, never, Scope.Scope>
  ) {
    const scope = yield* Scope.fork(whole)
    const started = yield* Scope.provide(server, scope)
    const keepLog = () => fs.appendFileSync(path.join(folder, "postgres.log"), started.log())
    yield* Scope.addFinalizer(scope, Effect.sync(keepLog))
    return { ...started, remove: Scope.close(scope, Exit.void) }
  })
  let primary = yield* launch(Postgres.start(settings))
  const toPrimary = Proxy.make(() => primary.address)
  const replication = yield* toPrimary
  const proxies = new Map<string, Proxy.Proxy>()
  for (const name of nodes) proxies.set(name, yield* toPrimary)
  const newStandby = launch(Postgres.startStandby(replication, "standby", settings))
  let standby = yield* newStandby
  let kind = initial

  const caughtUp = Effect.suspend(() =>
    primary.sql(
      "select from pg_stat_replication where state = 'streaming' and sync_state = $1 and application_name = 'standby'",
      kind === "synchronous" ? "sync" : "async"
    )
  ).pipe(Effect.delay(100), Effect.repeat({ until: (rows) => rows.length > 0 }), Effect.asVoid)
  const setStandby = Effect.fnUntraced(function* (next: Standby) {
    kind = next
    const names = kind === "synchronous" ? "standby" : ""
    for (const { sql } of [primary, standby]) {
      yield* sql(`alter system set synchronous_standby_names = '${names}'`)
      yield* sql("select pg_reload_conf()")
    }
    yield* caughtUp
  })
  yield* setStandby(initial)

  return {
    proxies,
    /** The proxy through which the standby follows. */
    replication,
    primary: () => primary,
    standby: () => kind,
    setStandby,
    caughtUp,
    /** `beforeFence` runs while the standby gets nothing. Nodes reach the standby shortly before its promotion. */
    failOver: Effect.fnUntraced(
      function* (beforeFence: Effect.Effect<unknown>) {
        yield* Effect.gen(function* () {
          yield* replication.hold
          yield* beforeFence
          yield* primary.remove
          yield* replication.reset
        }).pipe(Effect.scoped)
        primary = standby
        yield* Effect.sleep(500)
        yield* primary.sql("select pg_promote()")
        standby = yield* newStandby
      },
      Effect.uninterruptible,
      Effect.andThen(caughtUp)
    )
  }
})
