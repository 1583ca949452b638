/** A definition declares an index and an expiry that its collection was created without. */
import { assert } from "@effect/vitest"
import { Cause, Context, DateTime, Effect, Layer, Logger, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { MissingIndexes } from "@distri/database/protocol/MissingIndexes"
import {
  Client,
  CloudNode,
  type CloudNodeOptions,
  Collection,
  Database,
  db,
  Mutation,
  Query,
  Service
} from "../../src/index.ts"
import { address, Base, startClient } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import { long } from "../../../harness/tags.ts"

const document = Schema.Struct({ _id: Schema.String, code: Schema.String, until: Schema.Date })
const indexes = [{ name: "code", keys: ["code"], unique: true }] as const
class Items extends Collection.make("items", { document, indexes, expires: "until" }) {}

class Read extends Query.make("Read") {}
class Write extends Mutation.make("Write") {}
class Plain extends Service.make("Plain") {}
const Handlers = Layer.mergeAll(
  Read.toLayer(() => Effect.asVoid(db(Items).get("a"))),
  Write.toLayer(() => Effect.asVoid(db(Items).deleteAll({ code: "a" }))),
  Plain.toLayer(() =>
    Effect.flatMap(Client, ({ collection }) => Effect.ignore(collection(Items).count()))
  )
)

const warnings = [
  `"items" lacks the unique index "code" of its definition. To add it, run: distri db index items code --name code --unique`,
  `"items" lacks the expiry by "until" of its definition. To add it, run: distri db index items --expires until`
]

const logInto = (lines: Array<string>) =>
  Logger.layer([
    Logger.make(({ logLevel, message }) => {
      if (logLevel === "Warn" && String(message).includes(" lacks ")) lines.push(String(message))
    })
  ])

const start = Effect.fnUntraced(function* (options?: Partial<CloudNodeOptions>) {
  const ofNode: Array<string> = []
  const context = yield* Layer.build(
    CloudNode.layer(RpcGroup.make(Read, Write, Plain), { listen: address(1), ...options }).pipe(
      Layer.provide([Handlers, logInto(ofNode)])
    )
  )
  const database = Context.get(context, Database)
  const earlier = Collection.over(database.documents, Collection.make("items", { document }))
  yield* options?.collections ? earlier.alter : earlier.create
  const client = yield* startClient([1])
  const listed = Effect.delay(client.call(MissingIndexes, {}), "5 seconds")
  return { client, database, listed, ofNode }
})
type Cloud = Effect.Success<ReturnType<typeof start>>

const uses: Record<string, (cloud: Cloud) => Effect.Effect<unknown, unknown>> = {
  "a query": ({ client }) => Effect.flip(client.call(Read, undefined)),
  "a mutation": ({ client }) => Effect.flip(client.call(Write, undefined)),
  "a handler's client": ({ client }) => client.call(Plain, undefined),
  Database: ({ database }) => Effect.flip(Collection.over(database.documents, Items).get("a")),
  "a client": ({ client }) => Effect.flip(client.collection(Items).get("a")),
  "a client's watch": ({ client }) => Effect.flip(Stream.runHead(client.collection(Items).watch()))
}

for (const [name, use] of Object.entries(uses))
  simulated(`[DB65] what ${name} misses is logged once, and listed until it is there`, () =>
    Effect.gen(function* () {
      const cloud = yield* start()
      yield* Effect.andThen(use(cloud), use(cloud))
      assert.lengthOf(yield* cloud.listed, 2)
      assert.deepStrictEqual(cloud.ofNode, warnings)
      yield* cloud.client.collection(Items).alter
      assert.isEmpty(yield* cloud.listed)
    }).pipe(Effect.provide(Base))
  )

simulated("[DB88] db refuses an unlisted collection that lacks a restriction", () =>
  Effect.gen(function* () {
    const { client } = yield* start()
    const [reads, writes] = [Read, Write].map((it) => Effect.isSuccess(client.call(it, undefined)))
    const alter = (stored: {}) =>
      client.documents.execute({ _tag: "AlterCollection", collection: "items", ...stored })
    yield* alter({ indexes })
    assert.isFalse(yield* reads!)
    yield* alter({ expires: "until" })
    assert.deepStrictEqual([yield* reads!, yield* writes!], [true, false])
    yield* alter({ indexes, expires: "until" })
    assert.deepStrictEqual([yield* reads!, yield* writes!], [true, true])
  }).pipe(Effect.provide(Base))
)

simulated("[DB88] so it does if the node lists another definition, which lacks it too", () =>
  Effect.gen(function* () {
    const { client } = yield* start({ collections: [Collection.make("items", { document })] })
    for (const service of [Read, Write])
      assert.isFalse(yield* Effect.isSuccess(client.call(service, undefined)))
    assert.equal(yield* client.collection(Items).count(), 0, "a client may be of another release")
  }).pipe(Effect.provide(Base))
)

const until = DateTime.toDate(DateTime.makeUnsafe(8e12))
const item = (_id: string) => ({ _id, code: _id, until })

const outcomeOf = (use: Effect.Effect<unknown, unknown>) =>
  Effect.matchCause(use, {
    onSuccess: () => "done",
    onFailure: (cause) => /lacks the (\w+).*distri db index/.exec(Cause.pretty(cause))?.[1]
  })

for (const side of ["client", "database"] as const)
  simulated(`[DB88] a ${side} refuses an unlisted collection that lacks a restriction`, () =>
    Effect.gen(function* () {
      const cloud = yield* start()
      const { documents, transaction } = cloud[side] as Cloud["client"]
      const items = Collection.over(documents, Items)
      const alter = (stored: {}) =>
        documents.execute({ _tag: "AlterCollection", collection: "items", ...stored })
      const writes = Effect.forEach(
        [
          items.add(item("a")),
          items.updateAll({}, { set: { until } }),
          items.add(item("k"), { idempotencyKey: "k" }),
          items.addAll([item("l")]),
          Effect.flatMap(items.operations.add(item("b")), (each) =>
            documents.execute({ _tag: "Batch", operations: [each] })
          ),
          transaction((tx) => tx.collection(Items).add(item("c")))
        ],
        outcomeOf
      )
      const others = Effect.forEach(
        [
          items.count(),
          items.get("a"),
          items.read(),
          items.distinct("code"),
          Stream.runHead(items.watch()),
          transaction((tx) => tx.collection(Items).get("a")),
          items.deleteAll({})
        ],
        outcomeOf
      )
      yield* documents.execute({ _tag: "DeleteCollection", collection: "items" })
      assert.equal((yield* Effect.flip(items.add(item("a"))))._tag, "CollectionNotFound")
      yield* documents.execute({ _tag: "CreateCollection", collection: "items", indexes })
      assert.deepEqual([...(yield* writes), ...(yield* others)], Array(13).fill("expiry"))
      yield* alter({ expires: "until" })
      assert.deepEqual(yield* writes, Array(6).fill("unique"))
      assert.equal(yield* documents.count("items"), 0)
      assert.deepEqual(yield* others, Array(7).fill("done"))
      yield* items.create
      assert.deepEqual(yield* writes, Array(6).fill("done"))
      yield* documents.execute({ _tag: "DeleteIndex", collection: "items", index: "code" })
      const untyped = documents.execute({ _tag: "AddDocument", collection: "items", document: {} })
      const together = Effect.forEach([items.add(item("m")), untyped], outcomeOf, {
        concurrency: 2
      })
      assert.deepEqual(yield* together, ["unique", "done"])
      const [, , repeated, ...rest] = yield* writes
      assert.deepEqual(rest, Array(3).fill("unique"))
      assert.equal(repeated, side === "client" ? "done" : "unique")
      yield* alter({ indexes: [] })
      assert.deepEqual(yield* others, Array(7).fill("expiry"))
    }).pipe(Effect.provide(Base))
  )

simulated("[DB65] a node misses what is dropped from its collections", () =>
  Effect.gen(function* () {
    const { client, listed, ofNode } = yield* start({ collections: [Items] })
    assert.equal(yield* client.collection(Items).count(), 0, "a listed collection is not refused")
    assert.lengthOf(yield* listed, 2)
    assert.deepStrictEqual(ofNode, warnings)
  }).pipe(Effect.provide(Base))
)

long(simulated)("[DB65] nothing is missed while a build runs, and again once it is cancelled", () =>
  Effect.gen(function* () {
    // A build waits while the database is nearly full.
    const { client, database, listed, ofNode } = yield* start({
      databaseLimits: { maxBytes: 100_000 }
    })
    const { execute } = database.documents
    const collection = "items"
    yield* execute({
      _tag: "AddDocument",
      collection,
      document: { code: "a", text: "x".repeat(99_000) }
    })
    yield* execute({ _tag: "CreateIndex", collection, index: indexes[0], background: true })
    const use = Effect.flip(client.collection(Items).count())
    yield* Effect.andThen(use, Effect.flip(client.call(Read, undefined)))
    assert.deepStrictEqual([yield* listed, ofNode], [[], []])
    yield* execute({ _tag: "AlterCollection", collection })
    for (let round = 0; round < 2; round++) yield* Effect.delay(use, "1 minute")
    assert.lengthOf(yield* listed, 2)
    assert.deepStrictEqual(ofNode, warnings)
  }).pipe(Effect.provide(Base))
)
