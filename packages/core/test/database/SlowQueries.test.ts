import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Metric, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { TestClock } from "effect/testing"
import { running } from "@distri/store/advice/Tally"
import { collectionOf, stateOf } from "../../../store/test/query/model.ts"
import { IndexStats } from "@distri/database/protocol/IndexStats"
import * as SlowQueries from "@distri/database/node/reads/slowQueries"
import {
  CloudNode,
  type CloudNodeOptions,
  Collection,
  Database,
  db,
  Mutation,
  Prometheus,
  Query
} from "../../src/index.ts"
import { address, Base, startClient } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"

const { Int, String: Text } = Schema

const document = Schema.Struct({ _id: Text, a: Text, b: Text, c: Text, n: Int })
class Items extends Collection.make("items", { document }) {}

class Read extends Query.make("Read", { payload: Text }) {}
class Follow extends Query.make("Follow", { success: Int }) {}
class Write extends Mutation.make("Write") {}

const items = db(Items)
const Handlers = Layer.mergeAll(
  Read.toLayer((b) =>
    Effect.asVoid(
      Effect.all([items.page({ filter: { b } }), items.count({ b }), items.distinct("c", { b })])
    )
  ),
  Follow.toLayer(() => items.count({ n: { $lt: 0 } })),
  Write.toLayer(() =>
    Effect.asVoid(Effect.all([items.find({ filter: { c: "" } }), items.count({ c: "" })]))
  )
)

const logInto = (lines: Array<string>) =>
  Logger.layer([
    Logger.make(({ logLevel, message }) => logLevel === "Warn" && lines.push(String(message)))
  ])

/** A node with 1,200 items. */
const start = Effect.fnUntraced(function* (options?: Partial<CloudNodeOptions>) {
  const warnings: Array<string> = []
  const context = yield* Layer.build(
    CloudNode.layer(RpcGroup.make(Read, Follow, Write), { listen: address(1), ...options }).pipe(
      Layer.provide([Handlers, logInto(warnings)])
    )
  )
  const { documents } = Context.get(context, Database)
  const local = Collection.over(documents, Items)
  yield* local.create
  yield* local.addAll(Array.from({ length: 1200 }, (_, n) => ({ a: `${n}`, b: "b", c: "c", n })))
  const client = yield* startClient([1])
  const listed = Effect.map(client.call(IndexStats, undefined), ({ slowQueries }) => slowQueries)
  const shapes = Effect.map(listed, (all) => all.map(({ shape }) => shape))
  return { client, listed, local, shapes, warnings }
})

const Isolated = Layer.merge(
  Base,
  Layer.sync(Metric.MetricRegistry, () => new Map())
)

simulated("[DB45][DB47] logs a shape once, counts it, and forgets it when its index exists", () =>
  Effect.gen(function* () {
    const { client, listed, warnings } = yield* start()
    const collection = client.collection(Items)
    const find = (a: string) => collection.read({ filter: { a }, sort: [["n", -1]] })
    for (const a of ["7", "secret", "8"]) yield* find(a)
    const index = { name: "by_a_n", keys: ["a", "n"] }
    assert.deepStrictEqual(warnings, [
      `slow query on "items": find { a: ? } sort { n: -1 } examined 1200 documents for 1 result. Add this index to the collection: { name: "by_a_n", keys: ["a", "n"] }`
    ])
    assert.match(yield* Prometheus.text, /^distri_database_slow_queries_total.* 3$/m)

    const create = (created: typeof index) =>
      client.documents.execute({ _tag: "CreateIndex", collection: "items", index: created })
    yield* create({ name: "other", keys: ["c"] })
    assert.deepInclude((yield* listed)[0], { times: 3, examined: 3600, returned: 2 })
    yield* create(index)
    assert.isEmpty(yield* listed)
    yield* find("7")
    assert.isEmpty(yield* listed)
    assert.lengthOf(warnings, 1)
  }).pipe(Effect.provide(Isolated))
)

simulated("[DB45] notices each kind of read and write by filter, but no full read", () =>
  Effect.gen(function* () {
    const { client, shapes } = yield* start()
    const collection = client.collection(Items)
    yield* Stream.runDrain(collection.stream())
    yield* Stream.runDrain(collection.migrate)
    yield* collection.read({ filter: { b: "b" } })
    yield* collection.count()
    yield* client.documents.explain({ collection: "items", filter: { a: "" } })
    assert.isEmpty(yield* shapes)

    yield* collection.count({ a: "" })
    yield* collection.distinct("b")
    yield* collection.aggregate({ groupBy: "b", fields: { sum: { $sum: "n" } } })
    yield* collection.aggregate({ groupBy: "c", fields: { sum: { $count: {} } } })
    yield* Stream.runHead(collection.live({ filter: { n: 1 } }))
    yield* client.call(Read, "none")
    yield* Stream.runHead(client.live!(Follow, undefined))
    yield* client.call(Write, undefined)
    yield* client.transaction((tx) => tx.collection(Items).find({ filter: { n: { $gt: 5000 } } }))
    yield* collection.updateAll({ a: "1" }, { inc: { n: 1 } })
    yield* collection.deleteAll({ a: "1" })
    assert.deepStrictEqual(yield* shapes, [
      "count { a: ? }",
      "distinct {} by b",
      "aggregate {} by b",
      "count {} by c",
      "find { n: ? }",
      "find { b: ? }",
      "count { b: ? }",
      "distinct { b: ? } by c",
      "count { n: { $lt: ? } }",
      "find { c: ? }",
      "count { c: ? }",
      "find { n: { $gt: ? } }",
      "update { a: ? }",
      "delete { a: ? }"
    ])
  }).pipe(Effect.provide(Base))
)

simulated("[DB47] lists nothing for a caller that may not read the database", () =>
  Effect.gen(function* () {
    const { listed, local, warnings } = yield* start({ database: "nodes" })
    yield* local.count({ a: "" })
    assert.lengthOf(warnings, 1)
    assert.isEmpty(yield* listed)
  }).pipe(Effect.provide(Base))
)

it.effect("[DB47] bounds its list and its warnings, and ignores Distri's own collections", () =>
  Effect.gen(function* () {
    const warnings: Array<string> = []
    let collection = { ...collectionOf([], []), name: "distri--jobs" }
    const { list, onState, recordWrite } = yield* Effect.provide(
      SlowQueries.make,
      logInto(warnings)
    )
    onState(stateOf(collection))
    const remove = (path: string) =>
      recordWrite(
        {
          operation: {
            _tag: "DeleteDocuments",
            collection: collection.name,
            filter: { [path]: 1 }
          },
          examined: 5000,
          matched: 0,
          selected: 0
        },
        0
      )
    remove("a")
    assert.isEmpty(list())

    collection = collectionOf([], [])
    onState(stateOf(collection))
    for (let user = 0; user < 300; user += 1) {
      remove("frequent")
      remove(`votes.u${user}${"x".repeat(3000)}`)
    }
    assert.lengthOf(list(), SlowQueries.shapesMax)
    assert.lengthOf(warnings, SlowQueries.shapesMax)
    assert.isBelow(JSON.stringify(list()).length, 250_000)
    assert.strictEqual(list().find(({ shape }) => shape.includes("frequent"))?.times, 300)

    remove("late")
    yield* TestClock.adjust("25 hours")
    remove("late")
    remove("frequent")
    assert.lengthOf(list(), 2)
    assert.lengthOf(warnings, SlowQueries.shapesMax + 1)
  })
)

it.effect("[DB47] ignores a read whose index was completed meanwhile, and a replayed write", () =>
  Effect.gen(function* () {
    yield* TestClock.adjust(1000)
    const warnings: Array<string> = []
    const { list, observe, onState, recordWrite } = yield* Effect.provide(
      SlowQueries.make,
      logInto(warnings)
    )
    const before = stateOf(collectionOf([], []))
    const after = stateOf(collectionOf([], [{ name: "a", keys: ["a"], unique: false }]))
    const request = { collection: "things", filter: { a: 1 } }
    onState(after)
    observe("count", before, request, () => (running.examined += 5000))
    const operation = { _tag: "DeleteDocuments", ...request } as const
    recordWrite({ operation, examined: 5000, matched: 0, selected: 0 }, 999)
    assert.isEmpty([...list(), ...warnings])
    observe("count", after, request, () => (running.examined += 5000))
    assert.deepInclude(list()[0], { times: 1 })
  })
)
