/** Opens the data folders, backups, PostgreSQL tables and JetStream store of 0.1.0. */
import { asSystem, Backup } from "distri"
import { JetStreamBackup, JetStreamLog } from "distri/jetstream"
import { Duration, Effect } from "effect"
import * as assert from "node:assert/strict"
import { type Checks, expectedOf, nothingIsQuarantined, setDate } from "../shared/archive.ts"
import { unpack } from "../shared/archive.ts"
import { has, same } from "../shared/assertions.ts"
import { alone, inFolders, Nodes, onCloud } from "../shared/cloud.ts"
import { distri } from "../shared/command.ts"
import { compare, compareBackup, compareFolders, hasPlan, readBackup } from "../shared/documents.ts"
import { startNats } from "../shared/nats.ts"
import { restoreDump } from "../shared/postgres.ts"
import { bank } from "./bank.ts"
import * as Rounds from "./rounds.ts"
import { finishWork, type LeftWork } from "./workflows.ts"

const release = "0.1.0"

const expected = expectedOf<{
  readonly madeAt: number
  readonly three: Rounds.Stored
  readonly backup: Record<"taken" | "recovered", object>
  readonly workflows: LeftWork
  readonly postgres: {
    readonly dumpedAt: number
    readonly shop: Rounds.Stored
    readonly flows: LeftWork
  }
}>(release)

const log = { segmentBytes: 1024 * 1024 }

const goesOn = Effect.fnUntraced(function* (stored: Rounds.Stored, hasCallCounts = true) {
  yield* Rounds.isUnchanged(stored)
  yield* Rounds.keepsTextIndexes(stored)
  yield* Rounds.keepsDerivedData(stored)
  if (hasCallCounts) yield* Rounds.keepsCallCounts(stored)
  yield* Rounds.takesNewWrite(stored)
})

const three = Effect.gen(function* () {
  const stored = expected.three
  yield* setDate(expected.madeAt, "1 week")
  yield* compareFolders((yield* unpack(release, "three"))("three"), stored.collections)

  const file = yield* unpack(release, "keys", "three")
  const places = inFolders(file("three"), log)
  const firstStart = Effect.gen(function* () {
    for (const { database } of yield* Nodes)
      yield* asSystem(compare(database.documents, stored.collections))
    yield* Rounds.finishesBuild
    yield* goesOn(stored)
  })
  yield* onCloud(bank(file), places, firstStart)
  yield* onCloud(bank(file), places, Rounds.isStillWhole(stored))
  nothingIsQuarantined(file)
})

const backup = Effect.gen(function* () {
  const stored = expected.three
  yield* setDate(expected.madeAt, "1 week")
  const file = yield* unpack(release, "keys", "backup")
  for (const name of ["taken", "recovered"] as const) {
    const restore = file("backup", `${name}.backup`)
    const backup = yield* readBackup(restore)
    has(restore, backup, { cluster: "fixture", ...expected.backup[name] })
    yield* compareBackup(backup, stored.collections)

    const place = { data: file(name), log }
    const build = name === "recovered" ? Rounds.finishesBuild : Effect.void
    yield* onCloud(bank(file), alone({ ...place, restore }), Effect.andThen(build, goesOn(stored)))
    yield* onCloud(bank(file), alone(place), Rounds.isStillWhole(stored))
  }
})

const workflows = Effect.gen(function* () {
  const file = yield* unpack(release, "keys", "workflows")
  const places = alone({ data: file("workflows/a"), log })
  yield* finishWork(file("keys/cloud.key"), places, expected.workflows)
  nothingIsQuarantined(file)
})

const postgres = Effect.gen(function* () {
  const { dumpedAt, shop } = expected.postgres
  const file = yield* unpack(release, "keys", "postgres")
  const { places, url } = yield* restoreDump(file("postgres/shop.sql"), "shop", dumpedAt)
  // The server's clock decides when these counts end.
  const hasCallCounts = Date.now() - expected.madeAt < Duration.toMillis("364 days")
  yield* onCloud(bank(file), places(), goesOn(shop, hasCallCounts))
  yield* onCloud(bank(file), places(), Rounds.isStillWhole(shop))

  // The copy verifies every row against its stored fingerprint.
  const data = file("embedded")
  yield* distri(["engine", "copy", "--from", url, "--to", data])
  yield* onCloud(bank(file), alone({ data, log }), Rounds.isStillWhole(shop))
})

const postgresWorkflows = Effect.gen(function* () {
  const { dumpedAt, flows } = expected.postgres
  const file = yield* unpack(release, "keys", "postgres")
  const { places } = yield* restoreDump(file("postgres/flows.sql"), "flows", dumpedAt)
  yield* finishWork(file("keys/cloud.key"), places(), flows)
})

const jetstream = Effect.gen(function* () {
  const stored = expectedOf<Rounds.Stored & { version: number }>(release, "expected-jetstream")
  const file = yield* unpack(release, "keys", "jetstream")
  const nats = { ...(yield* startNats(file)), maxBytes: 8 * 1024 * 1024 }

  // Taking a backup appends to the log, so its version and digest differ each time.
  const backup = yield* Backup.read(JetStreamBackup.take(nats))
  same("the cluster of the backup", backup.cluster, "fixture")
  assert.ok(backup.version >= stored.version)

  const places = alone({ engine: JetStreamLog.layer(nats) })
  const firstStart = Effect.gen(function* () {
    yield* Rounds.isUnchanged(stored)
    for (const round of Object.keys(stored.rounds))
      yield* hasPlan(`items-${round}`, { n: { $gte: 45 } }, { index: "n", matched: 5 })
    yield* Rounds.keepsDerivedData(stored)
    yield* Rounds.takesNewWrite(stored)
    yield* Rounds.finishesBuild
  })
  yield* onCloud(bank(file), places, firstStart)
  yield* onCloud(bank(file), places, Rounds.isStillWhole(stored))
})

export const checks: Checks<typeof release> = {
  three,
  backup,
  workflows,
  postgres,
  "postgres-workflows": postgresWorkflows,
  jetstream
}
