import { Storage } from "@distri/database/protocol/storage/Storage"
import { Unavailable } from "@distri/core"
import { assert, describe } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Tracer from "effect/Tracer"
import * as fs from "node:fs"
import { inspect } from "node:util"
import { Address } from "@distri/rpc/transport/Address"
import { ClusterId } from "@distri/log/protocol/ReplicatedLog"
import { startStopwatch } from "../../../harness/hang.ts"
import { long } from "../../../harness/tags.ts"
import * as Engine from "../../src/engine.ts"
import * as Lease from "../../src/lease.ts"
import * as Monitor from "../../src/monitor.ts"
import * as Server from "../../src/server/server.ts"
import { bySystem } from "../differential/Commands.ts"
import {
  connect,
  open,
  refusal,
  reloadWith,
  socketTo,
  startNode,
  startProxy,
  until,
  untilLogged,
  withSharedServer
} from "./support.ts"

const test = withSharedServer({ unix_socket_directories: "." })

/** Commits without a node, which would retry. */
const committerOf = Effect.fnUntraced(function* (server: Server.Server) {
  const { commit } = yield* Engine.make(server)
  return (collection: string) => commit([bySystem({ _tag: "CreateCollection", collection })])
})

const startLease = (server: Server.Server, node: string) =>
  Lease.start(server, {
    node,
    address: Address.make("127.0.0.1:0"),
    cluster: ClusterId.make("distri")
  })

const as = (url: string, login: string) => url.replace("distri@", `${login}@`)

long(test)(
  "[WR10] a leader that restarts within its lease begins a new term",
  function* ({ schema, url }) {
    const server = yield* open(url, { schema })
    const term = Effect.scoped(Effect.map(startLease(server, "a"), ({ current }) => current().term))
    assert.deepEqual([yield* term, yield* term], [1, 2])
  }
)

long(test)(
  "[PG11] a wrong password, database or privilege fails at once, with the cure",
  function* ({ logged, postgres, schema, url }) {
    const { folder, sql } = postgres
    const rules = `${folder}/pg_hba.conf`
    fs.writeFileSync(rules, `host all shop all scram-sha-256\n${fs.readFileSync(rules)}`)
    yield* sql("create role shop login password 's3cret@/'")
    yield* Effect.scoped(reloadWith(postgres, "work_mem", "5MB"))
    const spans: Array<unknown> = []
    const tracer = Tracer.make({
      span: (options) => spans[spans.push(new Tracer.NativeSpan(options)) - 1] as never
    })
    const error = yield* Effect.withTracer(Effect.flip(open(as(url, "shop:s3cret"))), tracer)
    assert.match(
      error.message,
      /^PostgreSQL at 127\S+ cannot be used: .*correct the user and password/
    )
    assert.isNotEmpty(spans)
    assert.notInclude(inspect([error, spans, logged], { depth: 9 }), "s3cret")
    assert.include(yield* refusal(as(url, "shop")), "correct the user and password")
    assert.include(yield* refusal(url.replace("/postgres?", "/typo?")), "create the database")

    const asShop = as(url, "shop:s3cret%40%2F")
    yield* sql((yield* refusal(asShop)).split('"')[1]!)
    yield* (yield* committerOf(yield* open(asShop)))("notes")
    yield* open(`${postgres.url}?schema=${schema}_other`)
    const grants = (yield* refusal(`${asShop}_other`)).split('"')[1]!
    for (const grant of grants.split(";")) yield* sql(grant)
    yield* (yield* committerOf(yield* open(`${asShop}_other`)))("notes")
    assert.isEmpty(logged.filter((line) => line.includes("waiting")))
  }
)

long(test)(
  "[PG11] a starting node waits for a free connection, and says how many it needs",
  function* ({ logged, postgres, url }) {
    yield* postgres.sql("create role few login connection limit 0")
    yield* postgres.sql("grant create on database postgres to few")
    assert.match(
      yield* refusal(as(url, "few"), { startTimeout: 0 }),
      /startTimeout.*needs up to 13 connections/
    )
    const starting = yield* Effect.forkChild(open(as(url, "few")))
    yield* untilLogged(logged, /^waiting up to 30 s for PostgreSQL/)
    yield* postgres.sql("alter role few connection limit 13")
    yield* Fiber.join(starting)
  }
)

long(test)(
  "[PG10] connects by a Unix socket, and passes options on",
  function* ({ postgres: { address, folder } }) {
    const url = `postgres://distri@/postgres?schema=socket&host=${folder}&port=${address.split(":")[1]}&options=-c%20work_mem%3D7MB`
    const [row] = yield* (yield* open(url)).query({ sql: "show work_mem" })
    assert.deepStrictEqual(row, { work_mem: "7MB" })
  }
)

long(test)(
  "[PG12] refuses settings that lose writes, also after a reload",
  function* ({ logged, postgres, url }) {
    const server = yield* open(url)
    const commit = yield* committerOf(server)
    for (const name of ["fsync", "synchronous_commit"])
      yield* Effect.scoped(
        Effect.gen(function* () {
          // Otherwise a commit may still report the setting of the round before.
          yield* Effect.eventually(commit(name))
          const send = yield* Effect.eventually(server.reserve)
          yield* reloadWith(postgres, name, "off")
          const { message } = yield* Effect.flip(
            send([{ sql: `select ${server.schema}.lock_2()` }])
          )
          for (const text of [
            message,
            yield* refusal(url),
            (yield* Effect.flip(commit("a"))).message
          ])
            assert.include(text, `: ${name} is off`)
        })
      )
    yield* Effect.eventually(commit("a"))
    assert.lengthOf(
      logged.filter((line) => line.includes("wait for no standby")),
      1
    )

    yield* postgres.sql("create database latin encoding 'LATIN1' template template0")
    assert.include(
      yield* refusal(url.replace("/postgres?", "/latin?")),
      "server_encoding is LATIN1"
    )
    assert.include(
      yield* refusal(`${url}&options=-cdefault_transaction_read_only=on`),
      "read_only is on"
    )
    yield* reloadWith(postgres, "autovacuum", "off")
    yield* reloadWith(postgres, "full_page_writes", "off")
    assert.include(yield* refusal(url), "full_page_writes is off")
    yield* open(url, { atomicPages: true })
    assert.include(logged.join(), "autovacuum is off")
  }
)

long(test)("[PG113] with durableStorage, fsync may be off", function* ({ postgres, url }) {
  const durable = `${url}&durableStorage=true`
  yield* Effect.scoped(
    Effect.gen(function* () {
      yield* reloadWith(postgres, "fsync", "off")
      assert.include(yield* refusal(url), "durableStorage=true")
      const servers = yield* Effect.all([open(durable), open(durable)], { concurrency: 2 })
      yield* (yield* committerOf(servers[0]))("a")
      yield* reloadWith(postgres, "synchronous_commit", "off")
      assert.include(yield* refusal(durable), "synchronous_commit is off")
    })
  )
  // Without the option, the lock checks again.
  const { schema } = yield* Effect.eventually(open(url))
  yield* reloadWith(postgres, "fsync", "off")
  const other = yield* connect(`${postgres.url}`)
  yield* other.query(`set search_path = ${schema}`)
  assert.include(
    inspect(yield* Effect.flip(other.query("select lock_2()")), { depth: 5 }),
    "fsync is off"
  )
})

test("[PG13] refuses a schema that is not this cloud's, also on a new connection", function* ({
  postgres: { sql },
  schema,
  url
}) {
  const [server] = yield* Effect.all([open(url), open(url), open(url)], { concurrency: 3 })
  assert.include((yield* Effect.flip(Server.open({ url }, "other"))).message, 'the cloud "distri"')
  for (const [change, issue] of [
    ["alter table _.keys set unlogged", `"alter table ${schema}.keys set logged"`],
    ["drop table _.results", "results is missing"],
    ["update _.cloud set format = 99", "have format 99"],
    ["alter table _.cloud drop format", "not Distri's"],
    ["drop table _.cloud", "not Distri's"]
  ] as const) {
    yield* sql(change.replace("_", schema))
    assert.include(yield* refusal(url), issue)
  }
  assert.include((yield* Effect.flip(server.query({ sql: "select" }))).message, "not Distri's")
})

test("[PG14] a full disk is StorageFull, and an error in reply to a write is no Ambiguous", function* ({
  postgres: { sql },
  schema,
  url
}) {
  const commit = yield* committerOf(yield* open(url))
  const failWith = Effect.fnUntraced(function* (statement: string) {
    yield* sql(
      `create or replace function ${schema}.fail() returns trigger language plpgsql as $$ begin ${statement}; end $$`
    )
    yield* sql(
      `create or replace trigger fail before insert on ${schema}.commits execute function ${schema}.fail()`
    )
    return yield* Effect.flip(commit("a"))
  })
  const full = (yield* failWith("raise disk_full")) as Unavailable
  assert.match(full.message, /^PostgreSQL at .*make room on the disk/)
  assert.deepStrictEqual(Schema.encodeSync(Unavailable)(full), {
    _tag: "Unavailable",
    reason: "StorageFull"
  })
  assert.strictEqual((yield* failWith("raise 'no'"))._tag, "Unavailable")
  assert.strictEqual(
    (yield* failWith("perform pg_terminate_backend(pg_backend_pid()), pg_sleep(9)"))._tag,
    "Ambiguous"
  )
})

test("[PG14] the timeout and the isolation level of the role do not apply", function* ({ url }) {
  const { query } = yield* open(
    `${url}&options=-cstatement_timeout=9s%20-cdefault_transaction_isolation=serializable`
  )
  const sql =
    "select current_setting('statement_timeout') as a, current_setting('transaction_isolation') as b"
  assert.deepStrictEqual(yield* query({ sql }), [{ a: "0", b: "read committed" }])
})

test("[PG19] refuses the options of a node that could have no effect", function* ({ url }) {
  const starting = startNode({ url }, { databaseLimits: { maxResultBytes: 1e6 } })
  assert.include(
    Cause.pretty(yield* Effect.flip(Effect.sandbox(starting))),
    "maxResultBytes limits results in memory"
  )
  const backup = { cron: "0 3 * * *", zone: "UTC", continuous: true }
  const continuous = startNode({ url }, { backup, storage: Storage.layerMemory })
  assert.include(
    Cause.pretty(yield* Effect.flip(Effect.sandbox(continuous))),
    "backup.continuous cannot back up each write"
  )
})

// These wait for timeouts of a few seconds.
describe.concurrent("failures", { tags: "long" }, () => {
  test("[PG15] a waiting node ends one that froze in the middle of a message", function* ({
    postgres,
    schema,
    url
  }) {
    const commit = yield* committerOf(yield* open(url))
    const socket = socketTo(postgres.address)
    const frozen = yield* connect(postgres.url, { stream: () => socket })
    const write = socket.write.bind(socket)
    socket.write = (bytes: Uint8Array) => write(bytes.subarray(0, -5))
    const holding = yield* Effect.forkChild(
      frozen.batch(
        ["begin", `set search_path = ${schema}`, "select lock_2()"].map((sql) => ({ sql }))
      )
    )
    const isHeld = postgres.sql(
      "select from pg_locks where locktype = 'advisory' and pid = $1",
      frozen.processId
    )
    yield* until(Effect.map(isHeld, (rows) => rows.length > 0))
    assert.include(
      (yield* Effect.flip(commit("a"))).message,
      `session ${frozen.processId} (role distri, psql, 127.0.0.1) had frozen`
    )
    yield* Effect.flip(Fiber.join(holding))
    yield* commit("a")
  })

  test("[PG15] names a session that locks a table, and leaves it alone", function* ({
    logged,
    postgres,
    schema,
    url
  }) {
    const server = yield* open(url)
    const commit = yield* committerOf(server)
    const servers = yield* Monitor.start(server, Effect.never)
    const other = yield* connect(postgres.url)
    yield* other.batch([{ sql: "begin" }, { sql: `lock ${schema}.commits in share mode` }])
    const { message } = yield* Effect.flip(commit("a"))
    assert.match(
      message,
      new RegExp(`session ${other.processId} .* on ${schema}.commits \\(ShareLock\\)`)
    )
    assert.include(logged, message)
    assert.include(message, servers().problem!)
    yield* other.query("commit")
    yield* commit("a")
    assert.isUndefined(servers().problem)
  })

  test("[PG16] recovers from connections that never answer, and does not wait for them to stop", function* ({
    postgres,
    schema
  }) {
    const proxy = yield* startProxy(postgres.address)
    const scope = yield* Scope.fork(yield* Effect.scope)
    const server = yield* Scope.provide(open(proxy.url, { schema }), scope)
    const commit = yield* Scope.provide(
      Effect.andThen(Monitor.start(server, Effect.never), committerOf(server)),
      scope
    )
    const waiting = yield* Effect.forkChild(server.query({ sql: "select pg_sleep(99)" }, 99_000))
    const sleepers = postgres.sql(
      "select from pg_stat_activity where query = 'select pg_sleep(99)'"
    )
    yield* until(Effect.map(sleepers, (rows) => rows.length > 0))
    proxy.swallow(postgres.address)
    yield* Effect.flip(Fiber.join(waiting))
    yield* Effect.eventually(commit("a"))
    proxy.swallow()
    const elapsedMs = startStopwatch()
    yield* Effect.andThen(
      Effect.flip(server.query({ sql: "select" }, 50)),
      Scope.close(scope, Exit.void)
    )
    // The driver alone would wait for 5 s.
    assert.isBelow(elapsedMs(), 4000)
  })

  test("[LM28] a compute-only node does not take a free lease", function* ({ url }) {
    const server = yield* open(url)
    const self = { cluster: ClusterId.make("distri"), address: Address.make("127.0.0.1:1") }
    const a = yield* Lease.start(server, { ...self, node: "a", mayLead: false })
    assert.deepStrictEqual([yield* a.leads, a.current().leader], [false, undefined])
    assert.isTrue(yield* (yield* startLease(server, "b")).leads)
  })

  test("[PG17] a node that cannot renew stops leading before another begins", function* ({
    postgres,
    schema,
    url
  }) {
    const proxy = yield* startProxy(postgres.address)
    const a = yield* startLease(yield* open(proxy.url, { schema }), "a")
    const server = yield* open(url)
    const b = yield* startLease(server, "b")
    assert.deepStrictEqual(
      [yield* a.leads, yield* b.leads, b.current().leader?.node],
      [true, false, "a"]
    )
    proxy.swallow()
    yield* until(b.leads)
    assert.deepStrictEqual(
      [yield* a.leads, a.current().leader, b.current().term],
      [false, undefined, 2]
    )
    yield* b.resign
    assert.deepStrictEqual([yield* b.leads, b.current().leader], [false, undefined])
    assert.isTrue(yield* (yield* startLease(server, "c")).leads)
  })
})

long(test)(
  "[PG13] beside another cloud in its database, a new cloud must name its schema, and not misspell the other's",
  function* ({ postgres }) {
    yield* postgres.sql("create database typos")
    const url = `postgres://distri@${postgres.address}/typos`
    const logOf = Effect.fnUntraced(function* (query: string) {
      const lines: Array<string> = []
      const logger = Logger.make(
        ({ logLevel, message }) => void lines.push(`${logLevel}: ${message}`)
      )
      yield* Effect.provide(Effect.scoped(open(`${url}${query}`)), Logger.layer([logger]))
      return lines.filter((line) => line.includes("new cloud")).join()
    })
    yield* (yield* connect(url)).query("create table public.cloud (name text)")
    assert.match(yield* logOf("?schema=shop"), /^Info: the schema shop had no tables/)
    assert.match(yield* refusal(`${url}?schema=shpo`), /but shop has .* "create schema shpo"/)
    yield* (yield* connect(url)).query("create schema shpo")
    assert.match(yield* logOf("?schema=shpo"), /^Warn: the schema shpo .* another schema: shop\. /)
    assert.match(yield* refusal(url), /no schema is named, .* tables in: shop, shpo\. /)
    assert.match(yield* logOf("?schema=distri"), /^Warn: .* another schema: shop, shpo\. /)
    assert.isEmpty(yield* logOf(""))
    assert.isEmpty(yield* logOf("?schema=shop"))
  }
)
