/** `distri engine move` with a PostgreSQL server. */
// @module-tag long
import { Client, Collection, Storage, StorageStats } from "@distri/core"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { PostgresEngine } from "@distri/postgres"
import * as Url from "@distri/postgres/server/url"
import * as Move from "@distri/postgres/move"
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { readFileSync, writeFileSync } from "node:fs"
import * as Cloud from "../../../harness/cloud.ts"
import * as FreePorts from "../../../harness/FreePorts.ts"
import * as Postgres from "../../../harness/postgres/Postgres.ts"
import { withSharedServer } from "../../../harness/postgres/sharedServer.ts"
import { Environment } from "../../../node/src/machine.ts"
import * as Settings from "../../../node/src/settings.ts"
import { run, startNode } from "../inProcess.ts"
import { checkKills, held, move, write } from "./support.ts"

const test = withSharedServer()

const createItems = Client.use(({ documents }) =>
  documents.execute({ _tag: "CreateCollection", collection: "items" })
)

/** Runs `effect` with the client of a new node, which has a network of its own. */
const onNode = <A, E, R>(
  options: Parameters<typeof Cloud.startNode>[2],
  effect: Effect.Effect<A, E, R>
) =>
  Cloud.startNode(7401, [], { drainTimeout: 0, ...options }).pipe(
    Effect.andThen(Effect.provideServiceEffect(effect, Client, Cloud.startClient([7401]))),
    Effect.scoped,
    Effect.provide(Cloud.Base)
  )

const engineOf = (url: string) => Layer.orDie(PostgresEngine.layer({ url }))

const idsAfterWrite = Effect.gen(function* () {
  yield* write("new")
  const { found } = yield* (yield* Client).documents.read({ collection: "items" }, { limit: 1000 })
  const ids = found.map(({ document }) => document["_id"])
  assert.include(ids, "new")
  return ids
})

test("[PG103] a move is killed before and after each step on the server", function* ({ sql, url }) {
  const to = `${url}?schema=killed`
  const target = {
    open: Move.open(to, () => Effect.void),
    drop: sql("drop schema if exists killed cascade"),
    ids: Effect.gen(function* () {
      // Without the schema, a node would start another, empty cloud.
      if ((yield* sql("select from pg_namespace where nspname = 'killed'")).length === 0) return
      return yield* Effect.catchDefect(onNode({ engine: engineOf(to) }, idsAfterWrite), (defect) =>
        Effect.sync(() => void assert.include(String(defect), held))
      )
    })
  }
  const kills = checkKills(target, "move", /after lock|during copy|commit/)
  assert.deepStrictEqual(yield* onNode({}, Effect.andThen(createItems, kills)), [
    "after lock: old",
    "during copy: neither",
    "before commit: neither",
    "after commit: new"
  ])
})

test("[PG104] a wrong URL, or a schema with tables, holds no write", function* ({ address, sql }) {
  const node = yield* startNode()
  yield* Effect.andThen(sql("create schema used"), sql("create table used.cloud (name text)"))
  const { version } = yield* node.stats
  const wrong = {
    [`postgres://distri:s3cret@${(yield* FreePorts.find(1))[0]}/postgres`]:
      "check that the server runs",
    [`postgres://distri:s3cret@${address}/absent`]: "create the database",
    [`postgres://distri:s3cret@${address}/postgres?shema=shop`]: "shema",
    [`postgres:/distri:s3cret@${address}/postgres`]: "--to postgres://",
    [`postgres://distri:s3cret@${address}/postgres?schema=used`]: "already has tables"
  }
  for (const [url, issue] of Object.entries(wrong))
    for (const flag of ["", " --dry-run"]) {
      const error = yield* node.error(`engine move --to ${url}${flag}`)
      assert.include(error, issue)
      assert.notInclude(error, "s3cret")
    }
  assert.strictEqual((yield* node.stats).version, version)
})

test("[PG105] a finished move is cancelled once its schema is dropped", function* (postgres) {
  yield* postgres.sql("create role plain login")
  yield* postgres.sql("grant create on database postgres to plain")
  const command = `engine move --to postgres://plain@${postgres.address}/postgres?schema=finished`
  const Users = Collection.make("users", { document: Schema.Struct({ _id: Schema.String }) })
  const node = yield* startNode({ collections: [Users] })
  yield* node.succeed('db add users {"_id":"before"}')
  assert.match(yield* node.text(`${command} --dry-run`), /for 1 document and \d+ of Distri's own/)
  assert.include(yield* node.text(command), "moved and verified 1 document in 1 collection")
  assert.include(yield* node.text(command), "has finished")
  assert.include(yield* node.error(`${command} --cancel`), "drop schema")
  assert.include(yield* node.error(`${command}x --cancel`), "another destination")
  assert.include(yield* node.error('db add users {"_id":"after"}'), held)

  yield* postgres.sql("drop table finished.cloud cascade")
  assert.include(yield* node.error(`${command} --cancel`), "already has tables")
  yield* postgres.sql("drop schema finished cascade")
  assert.include(yield* node.text(`${command} --cancel`), "the cloud accepts writes")
  yield* node.succeed('db add users {"_id":"after"}')
})

test("[PG112] a physical copy of the server neither cancels nor repeats a move", function* (postgres) {
  const copy = yield* Postgres.startStandby(postgres, "copy")
  yield* copy.sql("select pg_promote()")
  const moveTo = ({ url }: typeof copy) => `engine move --to ${url}?schema=original`
  const node = yield* startNode()
  yield* node.succeed(moveTo(postgres))
  for (const flag of [" --cancel", ""])
    assert.include(yield* node.error(moveTo(copy) + flag), "or is a copy")
  assert.include(yield* node.error('db add users {"_id":"after"}'), held)
  assert.isEmpty(yield* copy.sql("select from pg_namespace where nspname = 'original'"))
})

test("[PG106] the preview names scans and options, and estimates the size", function* (postgres) {
  const url = `${postgres.url}?schema=previewed`
  const node = yield* startNode()
  const lines = Array.from({ length: 3000 }, (_, n) => JSON.stringify({ n, text: `text ${n}` }))
  yield* node.succeed("db import users -", { stdin: lines.join("\n") })
  yield* node.succeed("db index users n")
  yield* node.succeed('db find users {"n":7}')
  yield* node.succeed('db find users {"text":"none"}')
  const { version } = yield* node.stats

  const [{ bytes, optionIssues, scans }] = yield* node.json(`engine move --dry-run --to ${url}`)
  assert.lengthOf(scans, 1)
  assert.include(scans[0], { collection: "users", examined: 3000, effect: "slow" })
  assert.deepStrictEqual(optionIssues, ["log is refused; remove it"])
  assert.match(yield* node.text("engine move --dry-run"), /slow: users .*add the index .*text/)
  assert.strictEqual((yield* node.stats).version, version)
  assert.isEmpty(yield* postgres.sql("select from pg_namespace where nspname = 'previewed'"))

  yield* node.succeed(`engine move --to ${url}`)
  const [row] = yield* postgres.sql(
    `select sum(pg_total_relation_size(oid))::float8 as size from pg_class
      where relnamespace = 'previewed'::regnamespace and relkind = 'r'`
  )
  assert.closeTo(Math.log2(bytes / Number(row!["size"])), 0, 1)
})

test("[PG106] the preview says if the cloud already runs on PostgreSQL", function* (postgres) {
  const url = `${postgres.url}?schema=moved`
  const node = yield* startNode({ engine: engineOf(url), log: undefined })
  for (const flag of ["", ` --to ${url}`])
    assert.include(yield* node.error(`engine move --dry-run${flag}`), "already runs on PostgreSQL")
  assert.match(yield* node.text("nodes"), /^alpha .* PostgreSQL /m)
})

test("[PG111] PGPASSWORD is the password of a URL that has none", function* ({
  address,
  folder,
  sql
}) {
  const PGPASSWORD = "p@ss/w&rd%"
  yield* sql(`create role secret login superuser password '${PGPASSWORD}'`)
  const rules = `${folder}/pg_hba.conf`
  writeFileSync(rules, `host all secret all scram-sha-256\n${readFileSync(rules, "utf8")}`)
  yield* sql("select pg_reload_conf()")
  const node = yield* startNode()
  const url = `postgres://secret@${address}/postgres?schema=secret`
  const withVariable = Effect.provideService(Url.Environment, { PGPASSWORD })
  assert.include(yield* node.error(`engine move --to ${url}`), "password")
  for (const wrong of [url.replace("@", ":wrong@"), `${url}&password=wrong`])
    assert.include(yield* withVariable(node.error(`engine move --to ${wrong}`)), "password")
  yield* withVariable(node.succeed(`engine move --to ${url}`))
  yield* withVariable(run(`engine copy --from ${url} --to ${url}2`)).pipe(
    Effect.map(({ ok, stderr }) => assert.isTrue(ok, stderr))
  )
  const variables = { DISTRI_ENGINE: url }
  const { engine } = yield* Effect.provideService(Settings.readForNode, Environment, variables)
  yield* withVariable(onNode({ engine: engine! }, createItems))
})

test("[PG108] the copy accepts writes, on the storage of the old cloud", function* (postgres) {
  const url = `${postgres.url}?schema=stored`
  const options = {
    storage: Layer.succeed(Storage, new MemoryBucket().storage),
    backup: { cron: "0 3 29 2 *", zone: "UTC", continuous: true }
  }
  const isBackedUp = Effect.repeat(
    Client.use(({ call }) => call(StorageStats, undefined)),
    {
      until: ({ archiveLagMs, backupAgeMs }): boolean => backupAgeMs != null && !archiveLagMs,
      schedule: Schedule.spaced(20)
    }
  )
  const target = {
    open: Move.open(url, () => Effect.void),
    ids: Effect.undefined,
    drop: Effect.void
  }
  yield* onNode(
    options,
    Effect.all([createItems, write("old"), isBackedUp, move(target), isBackedUp])
  )

  const [ids, { problem }] = yield* onNode(
    { ...options, backup: { ...options.backup, continuous: false }, engine: engineOf(url) },
    Effect.all([idsAfterWrite, isBackedUp])
  )
  assert.deepStrictEqual([ids, problem], [["new", "old"], undefined])
})
