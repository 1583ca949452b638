import type { ResumeToken } from "@distri/core"
import { Watch } from "@distri/database/protocol/WatchService"
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as Postgres from "../../../harness/postgres/Postgres.ts"
import * as Proxy from "../../../harness/postgres/Proxy.ts"
import { checkEmptyEngine, checkRewoundEngine } from "../../../harness/staleStart.ts"
import { long } from "../../../harness/tags.ts"
import { PostgresEngine } from "../../src/index.ts"
import * as Server from "../../src/server/server.ts"
import * as Blockers from "../../src/server/blockers.ts"
import { names } from "../../src/sql/tables.ts"
import { load } from "../format/dump.ts"
import { connect, open, refusal, startNode, until, withSharedServer } from "./support.ts"

const test = withSharedServer({ wal_level: "logical" })

type Node = Effect.Success<ReturnType<typeof startNode>>

const onNode = <A, E>(url: string, use: (node: Node) => Effect.Effect<A, E>) =>
  Effect.scoped(Effect.flatMap(startNode({ url }), use))

/** Adds a note. Returns its revision, and the token after it. */
const add = Effect.fnUntraced(function* ({ notes }: Node, _id: string) {
  yield* notes.add({ _id })
  const [ready] = yield* Stream.runCollect(Stream.take(notes.watch(), 1))
  assert(ready?.kind === "ready")
  return { rev: Option.getOrThrow(yield* notes.get(_id)).rev, token: ready.token }
})

/** The id of the next change, or the tag of the error. */
const resume = ({ notes }: Node, from: ResumeToken) =>
  Effect.match(Stream.runHead(Stream.filter(notes.watch({ from }), (event) => "id" in event)), {
    onSuccess: (event) => (Option.getOrThrow(event) as { id: string }).id,
    onFailure: ({ _tag }) => _tag
  })

type Added = Effect.Success<ReturnType<typeof add>>

const assertForked = Effect.fnUntraced(function* (url: string, kept: Added, lost: Added) {
  const next = yield* onNode(url, (node) => add(node, "next"))
  assert.isAbove(next.rev, lost.rev + 1000)
  // This node has no changes in its buffer.
  const node = yield* startNode({ url })
  assert.strictEqual(yield* resume(node, lost.token), "ResumeInvalid")
  const poll = node.client.call(Watch, {
    collection: "notes",
    after: { version: lost.rev }
  })
  assert.strictEqual((yield* Effect.flip(poll))._tag, "ResumeInvalid")
  assert.strictEqual(yield* resume(node, kept.token), "next")
}, Effect.scoped)

/** Dumps the schema, and returns its `pg_restore`. */
const dump = Effect.fnUntraced(function* ({ url }: Postgres.Postgres, schema: string) {
  const file = `${yield* Postgres.tempFolder}/dump`
  yield* Postgres.runProgram("pg_dump", "-Fc", "--no-sync", "-n", schema, "-f", file, url)
  return (...flags: ReadonlyArray<string>) =>
    Postgres.runProgram("pg_restore", "-1", "-d", url, ...flags, file)
})

const truncate = (schema: string) =>
  `truncate ${[...names, "eras"].map((name) => `${schema}.${name}`)}`

long(test)(
  "[PG60] [PG61] a dump that is restored without nodes is another history",
  function* ({ postgres, schema, url }) {
    const kept = yield* onNode(url, (node) => add(node, "kept"))
    const restore = yield* dump(postgres, schema)
    for (const flag of ["--data-only", "--clean"]) {
      const lost = yield* onNode(url, (node) => add(node, "lost"))
      yield* postgres.sql(truncate(schema))
      yield* restore(flag)
      yield* assertForked(url, kept, lost)
    }
  }
)

long(test)("[PG60] [PG61] so is a snapshot of the disk", function* ({ postgres, url }) {
  const kept = yield* onNode(url, (node) => add(node, "kept"))
  yield* postgres.crash
  const [copy] = yield* Effect.all([Postgres.startCopy(postgres), postgres.start])
  const lost = yield* onNode(url, (node) => add(node, "lost"))
  yield* assertForked(url.replace(postgres.url, copy.url), kept, lost)
})

long(test)("[DP2] no tables are created beside the backups of a cloud", function* ({ url }) {
  yield* checkEmptyEngine(Layer.orDie(PostgresEngine.layer({ url })))
})

long(test)(
  "[CB24] a database that is behind the cloud's backup is refused",
  function* ({ postgres, schema, url }) {
    yield* checkRewoundEngine({
      engine: Layer.orDie(PostgresEngine.layer({ url })),
      restart: Effect.andThen(postgres.crash, postgres.start),
      save: Effect.map(dump(postgres, schema), (restore) => restore("--clean"))
    })
  }
)

long(test)(
  "[PG60] an open connection commits nothing in an era that has ended",
  function* ({ postgres, schema, url }) {
    const node = yield* startNode({ url })
    const before = yield* add(node, "before")
    yield* postgres.sql(`vacuum (full, freeze) ${schema}.eras, ${schema}.cloud`)
    assert.strictEqual((yield* add(node, "vacuumed")).rev, before.rev + 1)
    // As `pg_repack` does.
    yield* postgres.sql(`update ${schema}.eras set after = after`)
    assert.isAbove((yield* add(node, "after")).rev, before.rev + 1000)
  }
)

long(test)(
  "[PG61] after a failover that loses nothing, a starting node stops no other",
  function* ({ postgres, schema }) {
    let primary = postgres
    const proxy = yield* Proxy.make(() => primary.address)
    const running = yield* startNode({ url: proxy.url, schema })
    const { token } = yield* add(running, "before")
    primary = yield* Postgres.startStandby(postgres, "standby")
    yield* primary.sql("select pg_promote()")
    const starting = yield* startNode({ url: primary.url, schema })
    yield* proxy.reset
    yield* add(running, "after")
    for (const node of [running, starting]) assert.strictEqual(yield* resume(node, token), "after")
  }
)

long(test)(
  "[PG62] a node on a copy joins no node of the original",
  function* ({ postgres, schema, url }) {
    const original = yield* startNode({ url })
    const restore = yield* dump(postgres, schema)
    yield* postgres.sql("create database beside")
    const beside = postgres.url.replace(/\w+$/, "beside")
    yield* restore("-d", beside)
    const copy = yield* startNode({ url: beside, schema })
    assert.strictEqual((yield* copy.stats).role, "leader")
    for (const [at, { address }] of [
      [beside, original],
      [postgres.url, copy]
    ] as const) {
      const exit = yield* Effect.exit(startNode({ url: at, schema }, { seeds: [address] }))
      assert.include(String(exit), "must have no seeds in the original")
    }
  }
)

long(test)(
  "[PG63] refuses a restore that is unfinished, or went into tables with rows",
  function* ({ postgres, schema, url }) {
    yield* onNode(url, (node) => add(node, "a"))
    const restore = yield* dump(postgres, schema)
    const issue = refusal(url, { startTimeout: 1 })
    yield* onNode(url, (node) => add(node, "b"))
    yield* postgres.sql(`delete from ${schema}.catalog where name <> 'notes'`)
    yield* restore("--data-only", "--table=catalog")
    assert.include(yield* issue, "mixes two states")
    yield* postgres.sql(`truncate ${schema}.stored`)
    assert.include(yield* issue, "stored is empty, so a restore is running")
    yield* postgres.sql(`drop schema ${schema} cascade`)
    yield* restore("--section=pre-data", "--section=data")
    assert.include(yield* issue, "has no index, so a restore is running")
  }
)

long(test)(
  "[PG64] refuses tables that a subscription fills",
  function* ({ postgres, schema, url }) {
    yield* onNode(url, (node) => add(node, "a"))
    yield* postgres.sql(`create publication whole for tables in schema ${schema}`)
    yield* postgres.sql(
      `create subscription upgrade connection '${postgres.url}' publication whole with (enabled = false, create_slot = false, slot_name = none)`
    )
    assert.include(yield* refusal(url), 'run "drop subscription upgrade"')
  }
)

test("[PG65] a dump of format 1 gets a gap, which nodes of that format do not walk through", function* ({
  postgres: { sql, url }
}) {
  yield* load(url, 1)
  yield* sql("update shop.leader set until = now()")
  yield* sql("grant select on all tables in schema shop to pg_monitor")
  yield* Server.open({ url, schema: "shop" }, "shop")
  const [row] =
    yield* sql(`select has_table_privilege('pg_monitor', 'shop.eras', 'select') as may_dump,
    (select kind from shop.history('none', 1, 0, after, 9)) as before,
    (select kind from shop.history('none', 1, 0, after + 1, 9)) as across,
    (select kind from shop.history('none', version + 1, 0, version + 1, 9)) as after from shop.eras`)
  assert.deepStrictEqual(row, { may_dump: true, before: "head", across: "lost", after: "head" })
})

test("[PG66] names a VACUUM FULL that waits behind a report", function* ({
  postgres: { sql },
  schema,
  url
}) {
  const connection = yield* (yield* open(url)).connector.connect
  const report = yield* connect(url)
  yield* report.batch([{ sql: "begin" }, { sql: `select from ${schema}.documents` }])
  yield* Effect.forkChild(sql(`vacuum full ${schema}.stored`))
  yield* until(
    Effect.map(sql("select from pg_locks where not granted"), ({ length }) => length > 0)
  )
  assert.include(
    yield* Blockers.resolve(connection, schema),
    `waits behind session ${report.processId} to lock`
  )
})
