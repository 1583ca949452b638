/** Opens connections to the primary, and checks each: after a failover, the same address is another server. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import { PostgresError } from "./PostgresOptions.ts"
import { setFsyncCheck } from "../sql/tables.ts"
import * as Connection from "./connection.ts"
import * as Copies from "./copies.ts"
import { explain, Failure, noAnswer } from "./failure.ts"
import * as Migrator from "./migrator.ts"
import type { Config } from "./options.ts"
import * as Schema from "./schema.ts"
import * as Settings from "./settings.ts"
import { addressOf, type Host } from "./url.ts"

export interface Checked extends Connection.Connection {
  readonly settings: Settings.Settings
  readonly isPooled: boolean
}

export type Connector = ReturnType<typeof make>

export const within =
  (timeoutMs: number) =>
  <A, E, R>(effect: Effect.Effect<A, E, R>) =>
    Effect.timeoutOrElse(effect, {
      duration: timeoutMs,
      orElse: () => Effect.fail(noAnswer(timeoutMs))
    })

const checkTimeoutMs = 10_000

export const make = (config: Config) => {
  const open = new Set<Checked>()
  const warned = new Set<string>()
  /** The last that was a primary. It is tried first. */
  let primary: Host | undefined
  const address = () => (primary === undefined ? config.hosts : [primary]).map(addressOf).join()
  const title = () => `PostgreSQL at ${address()}`

  const connectTo = Effect.fnUntraced(function* (host: Host) {
    const connection = yield* Connection.open(config, host)
    const { driver, socket } = connection
    const settings = yield* within(checkTimeoutMs)(Settings.check(connection, config))
    // A pooler makes up the process id that it tells a client.
    const isPooled = config.pooled ?? settings.pid !== driver.processId
    if (!isPooled)
      yield* within(checkTimeoutMs)(
        Effect.mapError(
          driver.query(Connection.overrideSql(config.name, false), [], false),
          explain
        )
      )
    const checked: Checked = { ...connection, settings, isPooled }
    primary = host
    // The connections to an earlier server may never answer, or may reach a primary that was replaced.
    for (const other of open)
      if (other.settings.started !== settings.started) other.socket.destroy()
    open.add(checked)
    socket.once("close", () => open.delete(checked))
    for (const warning of Settings.warningsOf(settings))
      if (warned.size < warned.add(warning).size) yield* Effect.logWarning(`${title()}: ${warning}`)
    return checked
  })

  const connect: Effect.Effect<Checked, Failure, Scope.Scope> = Effect.gen(function* () {
    const hosts = config.hosts.toSorted((a, b) => Number(b === primary) - Number(a === primary))
    const failures: Array<Failure> = []
    for (const host of hosts) {
      const scope = yield* Scope.fork(yield* Effect.scope)
      const result = yield* Effect.result(Scope.provide(connectTo(host), scope))
      if (result._tag === "Success") return result.success
      yield* Scope.close(scope, Exit.void)
      failures.push(result.failure)
    }
    if (failures.length === 1) return yield* failures[0]!
    return yield* new Failure({
      issue: `no host is a usable primary. ${failures.map(({ issue }, at) => `${addressOf(hosts[at]!)}: ${issue}`).join(". ")}`,
      mayPass: failures.some(({ mayPass }) => mayPass)
    })
  })

  return { address, title, connect, closeAll: () => open.forEach(({ socket }) => socket.destroy()) }
}

/** Creates or checks the tables. Waits for a server that is down, and fails at once for what will not pass (PG11). */
export const start = (
  { connect, title }: Connector,
  { durableStorage, isNamed, name, startTimeoutMs, variables }: Config,
  cluster: string,
  beforeEmptyStart: Effect.Effect<void> = Effect.void
) => {
  let hasWarned = false
  const inTime = within(checkTimeoutMs)
  const prepare = Effect.fnUntraced(function* (connection: Checked) {
    yield* inTime(Copies.check(connection, name))
    if (yield* inTime(Schema.isEmpty(connection, name))) {
      yield* beforeEmptyStart
      yield* inTime(Schema.create(connection, name, cluster, isNamed))
    }
    return yield* inTime(open(connection))
  })
  const open = Effect.fnUntraced(function* (connection: Checked) {
    const cloud = yield* Schema.check(connection, name, cluster)
    const isMigrating = yield* Migrator.begin(connection, name)
    yield* Connection.inSqlTransaction(connection, name, setFsyncCheck(!durableStorage))
    const hasEraEnded = yield* Copies.endLease(connection, name)
    return { cloud, hasEraEnded, isMigrating, isPooled: connection.isPooled }
  })
  const warnOnce = ({ issue, mayPass }: Failure) => {
    if (hasWarned || !mayPass) return Effect.void
    hasWarned = true
    return Effect.logWarning(`waiting up to ${startTimeoutMs / 1000} s for ${title()}: ${issue}`)
  }
  const noteVariables =
    variables.length === 0
      ? Effect.void
      : Effect.logInfo(`the url of PostgreSQL is completed by ${variables.join(", ")}`)
  const started = Effect.scoped(Effect.flatMap(connect, prepare)).pipe(
    Effect.tapError(warnOnce),
    Effect.retry({
      while: ({ mayPass }) => mayPass,
      schedule: Schedule.upTo(Schedule.spaced(250), { duration: startTimeoutMs })
    }),
    Effect.mapError(({ issue, mayPass }) => {
      const waited = mayPass ? ` after ${startTimeoutMs / 1000} s (startTimeout)` : ""
      return new PostgresError({ issue: `${title()} cannot be used${waited}: ${issue}` })
    })
  )
  return Effect.andThen(noteVariables, started)
}
