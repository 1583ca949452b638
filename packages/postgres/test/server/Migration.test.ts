/** The migration of format 1, and what operators do with the tables. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { createHash } from "node:crypto"
import type { Postgres } from "../../../harness/postgres/Postgres.ts"
import { long } from "../../../harness/tags.ts"
import * as Server from "../../src/server/server.ts"
import { explain } from "../../src/server/failure.ts"
import { buildKey, sqlOf } from "../../src/sql/migration.ts"
import { names } from "../../src/sql/tables.ts"
import { dump, load, loadText } from "../format/dump.ts"
import * as Sample from "../sample.ts"
import { connect, until, untilLogged, withSharedServer } from "./support.ts"

const test = withSharedServer({ wal_level: "logical" })

const { state } = Sample.applyAll(Sample.commands)

long(test)(
  "[PG50] a copy of format 1 under another name leaves the original alone",
  function* (given) {
    const { sql, url } = yield* withFormat1(given)
    yield* sql("alter schema shop rename to yesterday")
    yield* load(url, 1)
    const original = yield* dump(url)
    yield* Sample.assertContinues(url, "yesterday", state)
    assert.strictEqual(yield* dump(url), original)
  }
)

long(test)(
  "[PG50] after the migration, the functions of format 1 follow a dump and a rename",
  function* (given) {
    const source = yield* withFormat1(given)
    yield* migrate(source.url, given.logged)
    const text = yield* dump(source.url)
    const { sql, url } = yield* newDatabase(given.postgres, "restored")
    yield* loadText(url, text)
    yield* sql("alter schema shop rename to yesterday")
    yield* loadText(url, text)
    const original = yield* dump(url)
    yield* sql("set search_path = shop", "select yesterday.lock()")
    yield* addTwinsAsFormat1(sql, "yesterday")
    assert.deepStrictEqual(yield* sql("select yesterday.prune(-1e13)"), [true])
    assert.deepStrictEqual(yield* sql("select kind from yesterday.history('users', 1, 0, 9, 9)"), [
      "lost"
    ])
    assert.strictEqual(yield* dump(url), original)
  }
)

long(test)(
  "[PG51] a function refuses another schema's search path, and a swap of names",
  function* ({ postgres, schema }) {
    const { sql, url } = yield* newDatabase(postgres, schema)
    for (const name of ["a", "b"]) yield* Sample.open(url, name)
    const other = yield* connect(url)
    const refusalOf = (statement: string) =>
      Effect.map(Effect.flip(other.query(statement)), (error) => explain(error).issue)
    const history = "select a.history_2('users', 1, 0, 9, 9)"
    yield* other.query("set search_path = b")
    assert.include(yield* refusalOf(history), "search_path names another")
    for (const each of ["set search_path = a", "begin", history]) yield* other.query(each)
    yield* sql("alter schema a rename to c", "alter schema b rename to a")
    // A session learns of a rename with its next new lock.
    yield* other.query("select from keys")
    assert.include(yield* refusalOf(history), "the schema was renamed")
  }
)

long(test)(
  "[PG52] nodes that start at once migrate published tables to those of a new cloud",
  function* (given) {
    const { sql, url } = yield* withFormat1(given)
    yield* addTwinsAsFormat1(sql, "shop")
    yield* sql("create publication everything for all tables")
    yield* Effect.all([open(url), open(url), open(url)], { concurrency: 3 })
    yield* untilLogged(given.logged, /format 2 is done/)
    assert.include(given.logged.join(), "create the subscriber's tables")
    yield* sql("update shop.cloud set format = 2")
    yield* open(url)
    yield* until(Effect.map(sql("select to_regproc('shop.lock') is null"), ([is]) => is === true))
    const created = yield* newDatabase(given.postgres, "created")
    yield* open(created.url)
    assert.strictEqual(yield* dump(url, "--schema-only"), yield* dump(created.url, "--schema-only"))
  }
)

long(test)(
  "[PG52] a migration gives way to a dump and to a build, and goes on after a build has failed",
  function* (given) {
    const { sql, url } = yield* withFormat1(given)
    const dumping = yield* connect(url)
    for (const each of ["begin", "select from shop.entries"]) yield* dumping.query(each)
    const starting = yield* Effect.forkChild(Sample.open(url, "shop"))
    yield* untilLogged(given.logged, /cannot begin: another session is using the tables/)
    // A build waits for an older snapshot.
    const report = yield* connect(url)
    for (const each of ["begin isolation level repeatable read", "select from shop.documents"])
      yield* report.query(each)
    yield* dumping.query("commit")
    yield* (yield* Fiber.join(starting)).commit([
      Sample.command(Sample.add("users", { _id: "new" }))
    ])
    const builds = `from pg_stat_progress_create_index
    where phase = 'waiting for old snapshots' and datname = current_database()`
    yield* until(Effect.map(sql(`select pid ${builds}`), ({ length }) => length > 0))
    const { issue } = explain(
      yield* Effect.flip(sql("set search_path = shop", "set lock_timeout = 1", sqlOf(buildKey)))
    )
    assert.include(issue, "another node is migrating")
    yield* sql(`select pg_cancel_backend(pid) ${builds}`)
    yield* untilLogged(given.logged, /will go on later/)
    yield* report.query("commit")
    yield* untilLogged(given.logged, /format 2 is done/)
    assert.isEmpty(yield* sql("select 1 from pg_index where not indisvalid"))
  }
)

test("[PG53] the functions of format 1 stay until the cloud has language 4", function* (given) {
  const { sql, url } = yield* withFormat1(given)
  const seen = sql("select format || ' ' || (to_regproc('shop.write') is not null) from shop.cloud")
  yield* migrate(url, given.logged)
  assert.deepStrictEqual(yield* seen, ["1 true"])
  yield* sql("update shop.commits set language = 4")
  yield* migrate(url, given.logged)
  assert.deepStrictEqual(yield* seen, ["2 false"])
})

long(test)(
  "[PG54] a role that does not own the tables is told the cure, and needs it once",
  function* (given) {
    const { sql, url } = yield* newDatabase(given.postgres, given.schema)
    const as = (role: string) => url.replace("distri@", `${role}@`)
    yield* sql(
      "create role keeper login",
      "create role app login",
      `grant create on database ${given.schema} to keeper`
    )
    yield* load(as("keeper"), 1)
    yield* sql(
      "alter default privileges for role keeper revoke execute on functions from public",
      "revoke execute on all functions in schema shop from public",
      "grant execute on all functions in schema shop to app",
      "grant usage on schema shop to app",
      "grant select, insert, update, delete on all tables in schema shop to app"
    )
    yield* sql((yield* Effect.flip(open(as("app")))).message.split('"')[1]!)
    yield* migrate(as("app"), given.logged)
    yield* sql("revoke keeper from app")
    assert.isEmpty(yield* sql("select 1 from pg_proc where proowner = 'app'::regrole"))
    yield* sql("set role app", "select shop.lock()", "reset role")
    for (const [change, cause] of [
      ["alter table shop.stored enable row level security", "row-level security"],
      ["revoke execute on function shop.read_2 from app", "may not run the functions"]
    ] as const) {
      yield* sql(change)
      const { message } = yield* Effect.flip(open(as("app")))
      assert.include(message, cause)
      yield* sql(message.split('"')[1]!)
    }
    yield* Sample.assertContinues(as("app"), "shop", state)
  }
)

long(test)(
  "[PG55] each table has a primary key, also with the longest ids and keys",
  function* ({ postgres, schema }) {
    const { sql, url } = yield* newDatabase(postgres, schema)
    yield* sql("create publication everything for all tables")
    const { commit } = yield* Sample.open(url, "shop")
    assert.includeMembers(
      yield* sql("select indrelid::regclass::text from pg_index where indisprimary"),
      names.map((name) => `shop.${name}`)
    )
    // The server cannot compress it.
    const long = createHash("shake256", { outputLength: 2100 }).digest("base64")
    const id = String.fromCodePoint(...Array.from({ length: 32 }, (_, n) => 0x10000 + n * 30_011))
    const count = sql("select count(*)::int from shop.entries where rest <> ''")
    yield* commit([
      Sample.commands[2]!,
      Sample.command(Sample.add("users", { _id: id, tags: [`${long}a`, `${long}b`] }))
    ])
    assert.deepStrictEqual(yield* count, [3])
    yield* commit([Sample.command({ _tag: "DeleteDocument", collection: "users", id })])
    assert.deepStrictEqual(yield* count, [0])
  }
)

long(test)(
  "[PG56] the view has the program's documents by their ids, and keeps what users gave it",
  function* (given) {
    const { sql, url } = yield* withFormat1(given)
    yield* sql(
      "create role analyst",
      "grant usage on schema shop to analyst",
      "grant select on shop.documents to analyst",
      "alter default privileges revoke execute on functions from public",
      "alter view shop.documents set (security_barrier = false)",
      "create view people as select id from shop.documents"
    )
    yield* migrate(url, given.logged)
    const ids = ["Zoë", "Ж", "中文", "مرحبا", "ｱ", '😀"\\ 0\n', "\ud7ff\ue000\u{10000}\u{10ffff}"]
    yield* (yield* Sample.open(url, "shop")).commit(
      ["notes", "distri--notes"].flatMap((collection) => [
        Sample.command({ _tag: "CreateCollection", collection }),
        ...ids.map((_id) => Sample.command(Sample.add(collection, { _id })))
      ])
    )
    assert.includeMembers(yield* sql("select id from people"), [...ids, "nul\ufffd"])
    assert.deepStrictEqual(
      yield* sql("select reloptions[1] from pg_class where relname = 'documents'"),
      ["security_barrier=false"]
    )
    yield* sql("set role analyst", "set enable_seqscan = off")
    for (const id of ids) {
      const lookup = `select collection from shop.documents where id = '${id}'`
      assert.deepStrictEqual(yield* sql(lookup), ["notes"])
      assert.match((yield* sql(`explain ${lookup}`)).join("\n"), /Index Cond: .*id_text/)
    }
  }
)

const open = (url: string) => Server.open({ url, schema: "shop" }, "shop")

const migrate = Effect.fnUntraced(function* (url: string, logged: ReadonlyArray<string>) {
  const { length } = logged
  yield* open(url)
  yield* until(Effect.sync(() => logged.slice(length).some((line) => line.endsWith("is done"))))
})

/** Its `sql` runs statements in one session, and returns the first column of the last. */
const newDatabase = Effect.fnUntraced(function* (postgres: Postgres, name: string) {
  yield* postgres.sql(`create database ${name}`)
  const url = postgres.url.replace(/\w+$/, name)
  const session = yield* connect(url)
  const sql = (...statements: ReadonlyArray<string>) =>
    Effect.map(
      Effect.forEach(statements, (each) => session.queryValues(each, [], false)),
      (results) => results.at(-1)!.map(([value]) => value)
    )
  return { sql, url }
})

const withFormat1 = (given: { readonly postgres: Postgres; readonly schema: string }) =>
  Effect.tap(newDatabase(given.postgres, given.schema), ({ url }) => load(url, 1))

/** Writes two entries that differ only in `rest`. */
const addTwinsAsFormat1 = Effect.fnUntraced(function* (
  sql: Effect.Success<ReturnType<typeof newDatabase>>["sql"],
  schema: string
) {
  const given: Record<string, string> = {
    entries_index: "'{99,99}'",
    entries_key: "'{k,k}'",
    entries_rest: "'{a,b}'",
    entries_id: "'{i,i}'"
  }
  const parameters = yield* sql(
    `select unnest(proargnames) from pg_proc where oid = '${schema}.write'::regproc`
  )
  yield* sql(`select ${schema}.write(${parameters.map((name) => given[name as string] ?? "null")})`)
})
