/** Restores a `pg_dump` into a new server, which runs until the scope closes. */
import { PostgresEngine } from "distri/postgres"
import { Effect } from "effect"
import * as fs from "node:fs"
import * as path from "node:path"
import * as Postgres from "../../../packages/harness/postgres/Postgres.ts"
import { alone, type Place } from "./cloud.ts"

/** Returns the URL for `distri engine`, and the place of a node on the restored tables. */
export const restoreDump = Effect.fnUntraced(function* (
  dump: string,
  schema: string,
  dumpedAtMs?: number
) {
  const { sql, url } = yield* Postgres.start()
  // The programs of PostgreSQL may run as another user, who cannot read the unpacked archive.
  const copy = path.join(yield* Postgres.tempFolder, "dump.sql")
  fs.writeFileSync(copy, fs.readFileSync(dump))
  const strictly = ["--no-psqlrc", "--single-transaction", "--set=ON_ERROR_STOP=1"]
  yield* Postgres.runProgram("psql", ...strictly, "--quiet", "--file", copy, url)

  // On this engine, an idempotency key lasts for a day of the server's calendar. Each gets its age in the dump.
  if (dumpedAtMs !== undefined) {
    const nowMs = "(extract(epoch from now()) * 1000)::bigint"
    yield* sql(`update ${schema}.keys set time_ms = time_ms + ${nowMs} - ${dumpedAtMs}`)
  }

  return {
    sql,
    url: `${url}?schema=${schema}`,
    places: (place: Partial<Place> = {}) =>
      alone({ ...place, engine: PostgresEngine.layer({ url, schema }) })
  }
})
