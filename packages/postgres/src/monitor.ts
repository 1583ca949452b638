/**
 * Asks the server each second for its settings and standbys, on a connection that waits for no lock.
 *
 * If that fails, it closes all connections of the node (PG16). They may lead nowhere, as after a failover that has
 * moved the address, or to a server whose settings have become unsafe.
 */
import type { EngineServers } from "@distri/log/protocol/LogEngine"
import type { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Opened } from "./server/server.ts"
import { queryJson } from "./server/connection.ts"
import { type Checked, within } from "./server/connector.ts"
import * as Settings from "./server/settings.ts"

const intervalMs = 1000
const answerMaxMs = 5000

/** A role without `pg_monitor` sees only the names. A subscriber or a backup is no standby. */
const standbysSql = `select json_strip_nulls(coalesce(json_agg(s order by name), '[]')) from (
  select r.application_name as name, r.state, sync_state in ('sync', 'quorum', 'potential') as "isSynchronous",
    pg_current_wal_lsn() - replay_lsn as "lagBytes"
  from pg_stat_replication r join pg_stat_activity a using (pid)
  where datid is null and r.state is distinct from 'backup' limit 64) s`

type Standby = Omit<EngineServers["standbys"][number], "isSynchronous"> & {
  readonly isSynchronous?: boolean
}

/** `stopped` fails once the database of this node has stopped. That is then its problem, however well the server is. */
export const start = Effect.fnUntraced(function* (
  { config, connector, problems }: Opened,
  stopped: Effect.Effect<never, Unavailable>
) {
  let seen = { version: "", standbysNeeded: 0, standbys: [] as EngineServers["standbys"] }
  let problem: string | undefined
  let stop: string | undefined
  const hasTried = Latch.makeUnsafe()
  yield* Effect.flip(stopped).pipe(
    Effect.map(({ reason }) => {
      stop = `the database of this node has stopped (${reason}), and its log says what to do`
    }),
    Effect.forkScoped
  )

  const look = Effect.fnUntraced(function* (connection: Checked) {
    const settings = yield* Settings.check(connection, config)
    const { includes, needed } = Settings.synchronous(settings)
    const standbys = yield* queryJson<ReadonlyArray<Standby>>(connection, standbysSql)
    seen = {
      version: settings.server_version.split(" ")[0]!,
      standbysNeeded: needed,
      standbys: standbys.map((standby) => ({
        ...standby,
        isSynchronous:
          includes(standby.name) && standby.isSynchronous !== false && standby.state !== "catchup"
      }))
    }
    problem = undefined
    yield* hasTried.open
  }, within(answerMaxMs))

  const watch = (connection: Checked) =>
    Effect.forever(Effect.andThen(look(connection), Effect.sleep(intervalMs))).pipe(
      Effect.tapError(() => Effect.sync(connector.closeAll))
    )
  yield* Effect.scoped(Effect.flatMap(connector.connect, watch)).pipe(
    Effect.catch((failure) => {
      problem = failure.issue
      return Effect.andThen(hasTried.open, Effect.ignore(problems.fail(failure)))
    }),
    Effect.andThen(Effect.sleep(intervalMs / 2)),
    Effect.forever,
    Effect.forkScoped
  )
  yield* hasTried.await

  return (): EngineServers => {
    const issue = stop ?? problem ?? problems.current()
    return {
      ...seen,
      engine: "PostgreSQL",
      address: connector.address(),
      ...(problem !== undefined && { standbys: [] }),
      ...(issue !== undefined && { problem: issue })
    }
  }
})
