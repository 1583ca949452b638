/** Opens the data folders, backups and PostgreSQL tables of 0.2.0. */
import { Client, StorageStats } from "distri"
import { Effect } from "effect"
import * as assert from "node:assert/strict"
import { type Checks, expectedOf, nothingIsQuarantined, unpack } from "../shared/archive.ts"
import type { Unpacked } from "../shared/archive.ts"
import { has, patiently, same, settled } from "../shared/assertions.ts"
import { addresses, alone, call, inFolders, onCloud } from "../shared/cloud.ts"
import { restore } from "../shared/command.ts"
import { compareBackup, compareByClient, compareFolders, readBackup } from "../shared/documents.ts"
import type { StoredCollection } from "../shared/documents.ts"
import { addFile, type Attachment, checkFile } from "../shared/files.ts"
import { restoreDump } from "../shared/postgres.ts"
import { traceOf } from "../shared/traces.ts"
import * as Accounts from "./accounts.ts"
import { desk } from "./app.ts"
import * as Jobs from "./jobs.ts"
import * as Outcomes from "./outcomes.ts"
import * as Runs from "./runs.ts"
import * as Search from "./search.ts"

const release = "0.2.0"

/** A public test value. */
const cloudKey = Buffer.from("A public key, only for a record.").toString("base64")

interface Stored {
  readonly rounds: ReadonlyArray<{
    readonly number: number
    readonly accounts: Accounts.Stored
    readonly search: Search.Stored
    readonly files: ReadonlyArray<Attachment>
    readonly outcomes: Outcomes.Stored
    readonly jobs: Jobs.Stored
    readonly runs: Runs.Stored
  }>
  readonly news: ReadonlyArray<string>
  readonly ticks: ReadonlyArray<string>
  readonly documents: ReadonlyArray<{
    readonly collection: string
    readonly found: StoredCollection["documents"]
  }>
  readonly backups: ReadonlyArray<{
    readonly file: string
    readonly version: number
    readonly digest: string
  }>
  readonly killedAtMs: number
}

const expected = expectedOf<Record<"three" | "postgres", Stored>>(release)

const collectionsOf = ({ documents }: Stored) =>
  Object.fromEntries(documents.map(({ collection, found }) => [collection, { documents: found }]))

/** What neither background work nor `goOn` changes. */
const keepsFilesAndOutcomes = Effect.fnUntraced(function* ({ rounds }: Stored) {
  for (const { accounts, files, number, outcomes } of rounds) {
    for (const file of files) yield* checkFile(file, accounts.owner.cookie)
    yield* Outcomes.check(outcomes, number, accounts.owner.identity)
  }
})

const check = Effect.fnUntraced(function* (stored: Stored) {
  for (const { jobs } of stored.rounds) yield* Jobs.offerMore(jobs)
  yield* compareByClient(collectionsOf(stored))
  for (const { accounts, search } of stored.rounds) {
    yield* Accounts.check(accounts)
    yield* Search.check(search)
  }
  yield* keepsFilesAndOutcomes(stored)
})

/** The cron job goes on, and runs for no time twice. */
const checkTicks = Effect.fnUntraced(function* ({ ticks, killedAtMs }: Stored) {
  const isNew = (time: string) => Date.parse(time) > killedAtMs + 60_000
  const all = yield* settled(traceOf("ticks"), (times) => times.some(isNew))
  assert.ok(all.some(isNew), `the cron job has not gone on: ${all}`)
  same("the earlier ticks", all.slice(0, ticks.length), ticks)
  same("the ticks", all, [...new Set(all)].toSorted())
})

/** All work is done once, and the new writes are there. */
const checkFinished = Effect.fnUntraced(function* (stored: Stored) {
  const news = [...stored.news, "stuck, intact", "behind, intact", "new, intact"]
  same("the events", yield* traceOf("news", news.length), news)
  for (const { jobs, runs, search } of stored.rounds) {
    yield* Jobs.checkFinished(jobs)
    yield* Runs.checkFinished(runs)
    yield* Search.checkFinished(search)
  }
  yield* keepsFilesAndOutcomes(stored)
})

/** Builds on the old data with new writes, and waits for the work that was under way. */
const goOn = Effect.fnUntraced(function* (stored: Stored) {
  yield* check(stored)
  yield* call(Jobs.Announce, "new")
  for (const { accounts, number, search } of stored.rounds) {
    yield* Accounts.goOn(accounts)
    yield* Search.goOn(search)
    yield* addFile(`new-${number}.png`, accounts.owner.cookie)
  }
  for (const { jobs, runs } of stored.rounds) {
    yield* Runs.finish(runs)
    yield* Jobs.finish(jobs)
  }
  yield* checkTicks(stored)
  yield* checkFinished(stored)
})

/** A cloud that goes on in its own storage also makes up for the backup that it has missed. */
const resume = Effect.fnUntraced(function* (stored: Stored) {
  yield* goOn(stored)
  const client = yield* Client
  const reports = Effect.forEach(yield* addresses, (node) =>
    client.call(StorageStats, undefined, { ...patiently, node })
  )
  const isNew = ({ backupAgeMs }: typeof StorageStats.successSchema.Type) =>
    typeof backupAgeMs === "number" && Date.now() - backupAgeMs > stored.killedAtMs + 30_000
  const last = yield* settled(reports, (all) => all.some(isNew))
  assert.ok(last.some(isNew), `no backup was taken: ${JSON.stringify(last)}`)
})

const verifyBackups = Effect.fnUntraced(function* (file: Unpacked, { backups }: Stored) {
  for (const { digest, file: name, version } of backups)
    has(name, yield* readBackup(file(name)), { version, digest })
})

const log = { segmentBytes: 1024 * 1024, retainedMaxBytes: 4 * 1024 * 1024 }

const three = Effect.gen(function* () {
  const stored = expected.three
  yield* compareFolders((yield* unpack(release, "three"))(), collectionsOf(stored))

  const file = yield* unpack(release, "three")
  const [cloud, places] = [desk(file("storage"), cloudKey), inFolders(file(), log)]
  yield* onCloud(cloud, places, resume(stored))
  yield* onCloud(cloud, places, checkFinished(stored))
  nothingIsQuarantined(file)
})

const backup = Effect.gen(function* () {
  const stored = expected.three
  const file = yield* unpack(release, "three")
  yield* verifyBackups(file, stored)

  const { data } = yield* restore(file("storage"), [], cloudKey)
  const [cloud, places] = [desk(file("storage"), cloudKey), alone({ name: "restored", data, log })]
  yield* onCloud(cloud, places, goOn(stored))
  yield* onCloud(cloud, places, checkFinished(stored))
})

const postgres = Effect.gen(function* () {
  const stored = expected.postgres
  const file = yield* unpack(release, "postgres")
  yield* verifyBackups(file, stored)
  yield* compareBackup(yield* readBackup(file(stored.backups.at(-1)!.file)), collectionsOf(stored))

  const { places } = yield* restoreDump(file("dump.sql"), "desk", stored.killedAtMs)
  yield* onCloud(desk(file("storage")), places(), resume(stored))
  yield* onCloud(desk(file("storage")), places(), checkFinished(stored))
})

export const checks: Checks<typeof release> = { three, backup, postgres }
