/** The schema that `distri engine move` copies into: the `Destination` of `cli/move/steps.ts`. */
import * as Effect from "effect/Effect"
import type * as Stream from "effect/Stream"
import * as Restore from "./restore.ts"
import { queryJson } from "./server/connection.ts"
import * as Schema from "./server/schema.ts"
import { connect } from "./server/single.ts"

/** A standby has the identifier of its primary, and so does every other physical copy. */
const identitySql = `select json_build_array(system_identifier::text, current_database()) from pg_control_system()`

export const open = Effect.fnUntraced(function* (
  url: string,
  onVerified: (bytes: number) => Effect.Effect<void>
) {
  const { connection, name, send, title, toError } = yield* connect({ url })
  const query = <A>(sql: string) => Effect.mapError(queryJson<A>(connection, sql), toError)
  const [system, database] = yield* query<[string, string]>(identitySql)
  const cloud = `"${name}".cloud`
  return {
    destination: `${system}/${database}/${name}`,
    started: connection.settings.started,
    title: `${title()}/${database}?schema=${name}`,
    logId: Effect.gen(function* () {
      if (!(yield* query<boolean>(`to_regclass('${cloud}') is not null`))) return undefined
      // The table may be another program's.
      return (yield* query<{ log?: string } | null>(`select to_json(c) from ${cloud} c limit 1`))
        ?.log
    }),
    requireEmpty: Effect.mapError(Schema.requireEmpty(connection, name), toError),
    lock: Effect.mapError(Schema.beginCopy(connection, name), toError),
    copy: <R>(bytes: Stream.Stream<Uint8Array, Error, R>, logId: string) =>
      Effect.tap(Restore.fill(send, name, bytes, { onVerified, source: "the snapshot" }), () =>
        send([{ sql: `update ${cloud} set log = $1`, params: [logId] }])
      ),
    commit: Restore.commit(send, name)
  }
})
