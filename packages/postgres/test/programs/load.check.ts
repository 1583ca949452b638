/** Functions and workflows on PostgreSQL: their round trips, large collections, and a long outage of the server. */
import { Database, IndexBuilds } from "@distri/core"
import { assert } from "@effect/vitest"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as Schema from "effect/Schema"
import { onTestFinished, vi } from "vitest"
import { ClusterDistri, Queue } from "../../../cluster/src/index.ts"
import { Jobs, Replies, Requests } from "../../../cluster/src/storage/collections.ts"
import * as Deletion from "../../../cluster/src/entities/deletion.ts"
import { hashOf } from "../../../cluster/src/storage/envelopes.ts"
import { Flow, nap, Notes, step, written } from "../../../cluster/test/runners.ts"
import { SeededRandom } from "../../../harness/seededRandom.ts"
import { items, many } from "../../../core/test/functions/mutations.ts"
import { Numbers, range } from "../../../core/test/functions/topics.ts"
import type { Postgres } from "../../../harness/postgres/Postgres.ts"
import { withSharedServer } from "../../../harness/postgres/sharedServer.ts"
import { inShop, type Shop, until } from "../shop.ts"

const test = withSharedServer({ shared_preload_libraries: "pg_stat_statements" })

/** How many statements the server runs during `effect`. */
const statementsOf = Effect.fnUntraced(function* <A, E, R>(
  { sql }: Postgres,
  effect: Effect.Effect<A, E, R>
) {
  yield* sql("create extension if not exists pg_stat_statements")
  yield* sql("select from pg_stat_statements_reset()")
  yield* effect
  const [row] = yield* sql("select sum(calls)::int as calls from pg_stat_statements")
  return row!["calls"] as number
})

/**
 * How many statements load documents of the newest shop's largest collection during `effect`. The node's polls call
 * the same SQL function, and their number grows with time, so a counter is added inside the function.
 */
const loadsOf = Effect.fnUntraced(function* <A, E, R>(
  { sql }: Postgres,
  effect: Effect.Effect<A, E, R>
) {
  const [read] =
    yield* sql(`select pronamespace::regnamespace::text as schema, pg_get_functiondef(oid) as source
    from pg_proc where proname = 'read_2' order by oid desc limit 1`)
  const { schema, source } = read as { schema: string; source: string }
  const [largest] = yield* sql(
    `select mode() within group (order by collection) as id from ${schema}.stored`
  )
  const count = `if ${largest!["id"]} = any(_collection) then perform nextval('${schema}.loads'); end if;`
  yield* sql(`create sequence ${schema}.loads`)
  yield* sql(source.replace("<<requests>>", `${count} <<requests>>`))
  yield* effect
  const [row] = yield* sql(`select nextval('${schema}.loads')::int - 1 as loads`)
  const loads = row!["loads"] as number
  assert.isAbove(loads, 0, "the counter was not installed")
  return loads
})

const addAll = ({ database }: Shop, collection: string, documents: ReadonlyArray<object>) =>
  Effect.forEach(
    range(Math.ceil(documents.length / 100)),
    (page) =>
      database.documents.execute({
        _tag: "Batch",
        operations: documents
          .slice(100 * page, 100 * page + 100)
          .map((document) => ({ _tag: "AddDocument", collection, document: document as never }))
      }),
    { concurrency: 10 }
  )

const startRunner = (
  { nodes }: Shop,
  program: Layer.Layer<never, unknown, any> = Layer.empty,
  at = 0,
  lease: Duration.Input = "1 hour"
) =>
  Layer.provideMerge(
    Layer.fresh(program),
    ClusterDistri.layer({ lease, sharding: { shardsPerGroup: 6 } })
  ).pipe(
    Layer.provideMerge(Layer.succeedContext(nodes[at]!)),
    Layer.provide(SeededRandom),
    Layer.build
  )

function* next() {
  const count = (yield* items.getOrFail("tea")).count + 1
  yield* items.update("tea", { set: { count } })
  return count
}

const getting = (some: ReadonlyArray<string>) =>
  function* () {
    return (yield* Effect.forEach(some, items.getOrFail, { concurrency: "unbounded" })).length
  }

function* searching() {
  const count = yield* next()
  yield* items.find({ filter: { code: `${count}` } })
  yield* items.add({ count, shelf: "receipts" })
  return count
}

test(
  "concurrent gets of a handler share their round trips",
  inShop(function* (shop, server) {
    const ids = range(120).map(String)
    yield* shop.stored.addAll(ids.map((_id) => ({ _id, count: 1 })))
    const all = Effect.all([
      shop.query(getting(ids.slice(60))),
      shop.mutate(getting(ids.slice(0, 60)))
    ])
    assert.isBelow(
      yield* loadsOf(
        server,
        Effect.map(all, (counts) => assert.deepEqual(counts, [60, 60]))
      ),
      30
    )
  })
)

test(
  "500 live queries that a write makes stale share their round trips",
  inShop(function* (shop, server) {
    yield* shop.stored.addAll(range(500).map((code) => ({ code: `${code}`, count: 0 })))
    const views = yield* Effect.forEach(range(500), (code) =>
      shop.follow(function* () {
        return (yield* items.find({ filter: { code: `${code}` } }))[0]!.count
      })
    )
    const allShow = (length: number) => until(() => views.every((seen) => seen.length === length))
    yield* allShow(1)
    const change = Effect.andThen(shop.stored.updateAll({}, { inc: { count: 1 } }), allShow(2))
    assert.isBelow(yield* loadsOf(server, shop.paced(change)), 250)
    assert.deepEqual(
      views,
      range(500).map(() => [0, 1])
    )
  })
)

test(
  "hot mutations on three nodes, which also search, share commits",
  inShop(
    function* ({ mutate, paced, schema, stored }, { sql }) {
      yield* stored.add({ _id: "tea", code: "tea", count: 0 })
      const counts = yield* paced(many(30, Effect.replicateEffect(mutate(searching), 20)))
      assert.sameMembers(counts.flat(), range(601).slice(1))
      const { found } = yield* stored.read({ filter: { shelf: "receipts" } }, { limit: 1000 })
      assert.lengthOf(found, 600)
      assert.isBelow((yield* sql(`select from ${schema}.commits`)).length, 200)
    },
    { size: 3 }
  )
)

class Mails extends Queue.make("receipts", Schema.String) {}

for (const [what, step] of [
  ["publish an event", () => Numbers.publish(1)],
  ["offer a job", () => Mails.offer("sent")],
  ["offer a job under a new id", (id: string) => Mails.offer("sent", { id, delay: "1 hour" })]
] as const)
  test(
    `[PG87] hot mutations that ${what} do not conflict`,
    inShop(function* (shop) {
      yield* startRunner(shop)
      // The streak then lasts on a slow machine too.
      vi.useFakeTimers({ toFake: ["Date"] })
      onTestFinished(() => void vi.useRealTimers())
      yield* shop.stored.add({ _id: "tea", count: 0 })
      let runs = 0
      const body = function* () {
        runs += 1
        const count = yield* next()
        yield* step(yield* items.add({ count })) as Effect.Effect<unknown>
        return count
      }
      yield* until(Effect.map(shop.mutate(body), () => shop.counts.committed > 1))
      runs = 0
      yield* many(10, Effect.replicateEffect(shop.mutate(body), 10))
      assert.isAtMost(runs, 130)
    })
  )

test(
  "an idle runner, consumer and worker hardly add to the statements of a node",
  inShop(function* (shop, server) {
    const queue = PersistedQueue.make({ name: "mails", schema: Schema.String })
    const worker = Effect.forkScoped(
      Effect.flatMap(queue, (mails) => mails.take(() => Effect.void))
    )
    const program = Layer.mergeAll(
      Flow.toLayer(() => step("one")),
      Layer.effectDiscard(worker),
      Numbers.consume("idle", () => Effect.void)
    )
    const runner = yield* startRunner(shop, program, 0, "10 seconds")
    yield* shop.database.documents.execute({
      _tag: "CreateCollection",
      collection: Notes.collection
    })
    yield* Effect.provideContext(Flow.execute({ id: "first" }), runner)
    // Waits until the startup work has ended. Then only timers send statements, and a busy machine delays timers.
    const [aloneHz, addedHz] = [8, 10]
    const window = Effect.timed(statementsOf(server, Effect.sleep("4 seconds")))
    yield* until(
      Effect.map(window, ([time, count]) => count < (aloneHz + addedHz) * Duration.toSeconds(time))
    )
  })
)

test(
  "a queue and a stream with more documents than a write may scan work",
  inShop(function* (shop) {
    const runner = yield* startRunner(shop)
    const { documents } = shop.database
    const later = new Date(Date.now() + 3_600_000)
    const queue = hashOf("mails")
    const job = {
      queue,
      item: '{"id":"a","element":"a"}',
      state: "pending",
      attempts: 0,
      at: later
    }
    yield* addAll(
      shop,
      Jobs.collection,
      range(32_000).map((position) => ({ ...job, position }))
    )
    const mails = yield* Effect.provideContext(
      PersistedQueue.make({ name: "mails", schema: Schema.String }),
      runner
    )
    yield* mails.offer("now")
    assert.equal(yield* mails.take(Effect.succeed), "now")

    yield* addAll(
      shop,
      Replies.collection,
      range(32_000).map((sequence) => ({ request: "1", sequence, reply: "" }))
    )
    // These come first by id, so that neither order finds those of the request soon.
    const others = range(32_000).map((at) => ({
      _id: ` ${at}`,
      request: "2",
      sequence: at,
      reply: ""
    }))
    yield* addAll(shop, Replies.collection, others)
    const request = {
      _id: "1",
      envelope: "{}",
      shard: "",
      entityType: "Feed",
      entity: "e",
      primaryKey: null,
      deliverAt: 0,
      isPending: false
    }
    yield* addAll(shop, Requests.collection, [request])
    const deletion = yield* Effect.provideService(
      Deletion.make(undefined!),
      Database,
      shop.database
    )
    yield* deletion.deleteEntity("e")
    assert.equal(yield* documents.count(Replies.collection), others.length)
  })
)

test(
  "live queries, consumers and workflows go on after the server was down for eight seconds",
  inShop(
    function* (shop, server) {
      yield* shop.stored.add({ _id: "tea", count: 0 })
      yield* shop.database.documents.execute({
        _tag: "CreateCollection",
        collection: Notes.collection
      })
      const flow = Flow.toLayer(({ id }) =>
        Effect.all([step("one", `${id} one`), nap(500), step("two", `${id} two`)], {
          discard: true
        })
      )
      const consumer = Numbers.consume("counter", () => Effect.gen(next))
      const [runner] = yield* Effect.forEach([0, 1], (at) =>
        startRunner(shop, Layer.merge(flow, consumer), at, "10 seconds")
      )
      const seen = yield* shop.follow(function* () {
        return yield* items.count({ count: { $gte: 20 } })
      })
      yield* until(() => seen.length > 0)
      const ids = range(20).map(String)
      yield* Effect.provideContext(
        Effect.forEach(ids, (id) => Flow.execute({ id }, { discard: true })),
        runner!
      )
      // From now on reads take time, so that the crash meets runs of the consumer and of the live query.
      shop.faults.beforeRead = Effect.sleep(30)
      yield* shop.mutate(function* () {
        for (const number of range(20)) yield* Numbers.publish(number)
      })
      yield* shop.stored.add({ count: 20 })
      yield* Effect.andThen(server.crash, Effect.sleep("8 seconds"))
      shop.faults.beforeRead = Effect.void
      yield* server.start
      yield* until(() => seen.at(-1) === 2)
      assert.deepEqual(
        seen.filter((each) => typeof each !== "number"),
        []
      )
      const results = Effect.forEach(ids, (id) => Flow.execute({ id }), { concurrency: 20 })
      const notes = yield* Effect.provideContext(Effect.andThen(results, written), runner!)
      assert.sameMembers(
        notes,
        ids.flatMap((id) => [`${id} one`, `${id} two`])
      )
      assert.equal(yield* shop.mutate(next), 21)
      assert.notMatch(shop.logged.join("\n"), /has failed on the event|Look failed/)
    },
    { size: 2 }
  )
)

test(
  "a collection with more documents than a write may scan gets a new index, and a higher maxScanned holds",
  inShop(
    function* (shop) {
      yield* addAll(
        shop,
        "items",
        range(32_000).map((count) => ({ count, code: `${count}` }))
      )
      const { documents } = shop.database
      const remove = (count: number) => shop.stored.deleteAll({ count })
      assert.match((yield* Effect.flip(remove(1))).message, /at most 31000 documents/)
      yield* IndexBuilds.run(documents, {
        _tag: "CreateIndex",
        collection: "items",
        index: { name: "count", keys: ["count"] }
      })
      assert.equal((yield* remove(1)).modified, 1)
    },
    { databaseLimits: { maxScanned: 31_000 } }
  )
)
