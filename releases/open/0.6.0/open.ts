/** Opens the data folders and PostgreSQL tables of 0.6.0, and finishes or cancels its move. */
import { Client } from "distri"
import { Effect } from "effect"
import { type Checks, expectedOf, nothingIsQuarantined, unpack } from "../shared/archive.ts"
import { fails } from "../shared/assertions.ts"
import { addresses, alone, onCloud, type Places } from "../shared/cloud.ts"
import { distri } from "../shared/command.ts"
import { restoreDump } from "../shared/postgres.ts"
import { log, schema, wiki } from "./app.ts"
import * as History from "./history.ts"
import * as Languages from "./languages.ts"

const release = "0.6.0"

const expected = expectedOf<{
  readonly folder: History.Stored
  readonly postgres: History.Stored & { readonly killedAtMs: number }
  readonly move: History.Stored & { readonly systemIdentifier: string }
}>(release)

const startTwice = (places: Places, stored: History.Stored) =>
  Effect.andThen(
    onCloud(wiki(), places, History.firstStart(stored)),
    onCloud(wiki(), places, History.secondStart(stored))
  )

const folder = Effect.gen(function* () {
  const file = yield* unpack(release, "folder")
  yield* startTwice(alone({ data: file("data"), log }), expected.folder)
  nothingIsQuarantined(file)
})

const postgres = Effect.gen(function* () {
  const file = yield* unpack(release, "postgres")
  const { places } = yield* restoreDump(file("dump.sql"), schema, expected.postgres.killedAtMs)
  yield* startTwice(places(), expected.postgres)
})

/** The held cloud serves reads, and refuses writes. */
const isHeld = Effect.gen(function* () {
  yield* History.isUnchanged(expected.move)
  const write = { _tag: "AddDocument", collection: "traces", document: { lines: [] } } as const
  yield* fails("Unavailable", (yield* Client).documents.execute(write, { timeout: "2 seconds" }))
})

const engineMove = (...flags: ReadonlyArray<string>) =>
  Effect.flatMap(addresses, ([address]) =>
    distri(["engine", "move", ...flags, "--address", address!])
  )

const moveCancelled = Effect.gen(function* () {
  const file = yield* unpack(release, "move")
  const places = alone({ data: file("data"), log })
  const cancel = Effect.all([
    isHeld,
    engineMove("--cancel", "--force"),
    History.firstStart(expected.move)
  ])
  yield* onCloud(wiki(), places, cancel)
  yield* onCloud(wiki(), places, History.secondStart(expected.move))
  nothingIsQuarantined(file)
})

const moveToPostgres = Effect.gen(function* () {
  const file = yield* unpack(release, "move")
  const { places, sql, url } = yield* restoreDump(file("dump.sql"), schema)
  // The hold names its server by an identifier that a dump does not contain, so the new server reports the old one's.
  yield* sql("alter function pg_control_system rename to pg_control_system_replaced")
  yield* sql(`create function pg_catalog.pg_control_system() returns table (system_identifier bigint)
    language sql as 'select ${expected.move.systemIdentifier}'`)

  const held = alone({ data: file("data"), log })
  yield* onCloud(wiki(), held, Effect.all([isHeld, engineMove("--to", url), isHeld]))
  yield* startTwice(places(), expected.move)
})

export const checks: Checks<typeof release> = {
  folder,
  postgres,
  "move-cancelled": moveCancelled,
  "move-to-postgres": moveToPostgres,
  "language-1": Languages.language1,
  full: Languages.full,
  "language-2": Languages.language2,
  workflows: Languages.workflows,
  "postgres-workflows": Languages.postgresWorkflows
}
