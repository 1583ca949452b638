/** Misspelt and misplaced options, as a program without types passes them. */
import { assert, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import {
  Backup,
  bulkLoad,
  Client,
  CloudNode,
  Collection,
  Database,
  db as dbOf,
  Mutation,
  Query,
  Service
} from "../../src/index.ts"
import { defaultLimits, limitsFor } from "@distri/rpc/admission/pure/AdmissionState"
import { json, type Needs, startNode, test } from "../functions/users.ts"
import { assertRefuses } from "../../../harness/optionTables.ts"
import { clientAs, cloudKey } from "../../../harness/callers.ts"

const document = Schema.Struct({ _id: Schema.String, stock: Schema.Int })
class Items extends Collection.make("items", { document }) {}
class Ping extends Service.make("Ping") {}

const start = (options: object = {}) =>
  startNode(
    RpcGroup.make(Ping),
    Ping.toLayer(() => Effect.void),
    options
  )

const messageOf = <R>(effect: Effect.Effect<unknown, unknown, R>) =>
  Effect.map(Effect.exit(effect), (exit) =>
    Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "it was accepted"
  )

it.each<readonly [make: (name: string, options: any) => unknown, options: object, cure: string]>([
  [
    Service.make,
    { caller: "nodes" },
    `Wipe: Service.make has no option "caller"; did you mean "callers"?`
  ],
  [Service.make, { public: false }, `has no option "public"; it has`],
  [Query.make, { roles: ["admin"] }, `has no option "roles"; it has`],
  [Service.make, { middlewares: [] }, `"middleware"?`],
  [Service.make, { always: "no" }, "must be true or false"],
  [Service.make, { bodyBytesMax: "1mb" }, "must be a number"],
  [Service.make, { bytes: { decoder: () => {} } }, `"decode"?`],
  [Query.make, { consistancy: "session" }, `"consistency"?`],
  [Query.make, { stream: true }, "client.live"],
  [Mutation.make, { repeat: "once" }, "takes effect once"],
  [Mutation.make, { users: {} }, `"user"?`],
  [Collection.make, { document, index: [] }, `"indexes"?`],
  [Collection.make, { document, maxDocuments: 1 }, `"documentsMax"?`],
  [Collection.make, { document, indexes: [{ name: "a", keys: ["a"], uniqe: true }] }, `"unique"?`],
  [Collection.make, { document, indexes: [{ name: "a", keys: ["a"], unique: 1 }] }, "true or false"]
])("[OP1] a definition is refused: %#", (make, options, cure) => {
  assert.throws(() => make("Wipe", options), TypeError, cure)
})

it("[OP1] a query or a mutation takes shared options that state what holds anyway", () => {
  const shared = { callers: "nodes", stream: false } as const
  const [read, keyed] = [
    { ...shared, repeat: "read" },
    { ...shared, repeat: "keyed" }
  ]
  assert.equal(Service.optionsOf(Query.make("Get", read)).repeat, "read")
  assert.equal(Service.optionsOf(Mutation.make("Set", keyed)).repeat, "keyed")
})

it.effect("[OP1] db refuses the options that only a client's collection has", () =>
  Effect.gen(function* () {
    const items: any = dbOf(Items)
    const cases: ReadonlyArray<readonly [() => Effect.Effect<unknown>, string]> = [
      [() => items.add({ stock: 1 }, { idempotencyKey: "a" }), "it has none"],
      [() => items.addAll([], { upsert: true }), "it has none"],
      [() => items.find({}, { limit: 1 }), "it belongs in the query"],
      [() => items.page({}, { cursor: "a" }), "it belongs in the query"],
      [() => items.aggregate({}, { filter: {} }), "it belongs in the query"]
    ]
    for (const [attempt, cure] of cases)
      assert.include(yield* messageOf(Effect.suspend(attempt)), cure)
  })
)

test("[OP1] a node and a client with a misspelt option do not start", function* () {
  const cases: ReadonlyArray<readonly [object, string]> = [
    [{ databse: "nodes" }, `did you mean "database"?`],
    [{ dataDir: "data" }, `did you mean "data"?`],
    [{ authorize: () => false }, `has no option "authorize"; it has listen`],
    [{ maxBytes: 1 }, "databaseLimits: { maxBytes }"],
    [{ databaseLimits: { documentsMax: 1 } }, `"maxDocuments"?`],
    [{ limits: { queueMax: "many" } }, "must be a number"],
    [{ log: { membership: { voterMax: 3 } } }, `"votersMax"?`]
  ]
  for (const [options, cure] of cases) assert.include(yield* messageOf(start(options)), cure)
  const client = Client.layer({ seeds: ["127.0.0.1:7401"], clustre: "shop" } as never)
  assert.include(yield* messageOf(Layer.build(client)), `"cluster"?`)
})

test("[OP1] a key among the options is refused", function* () {
  const config = { keyFile: "cloud.key", listen: "127.0.0.1:7401", seeds: ["127.0.0.1:7401"] }
  for (const layer of [Client.layer(config), CloudNode.layer(RpcGroup.make(), config)]) {
    const build = Effect.scoped(Layer.build<Needs, unknown, never>(layer))
    assert.include(yield* messageOf(build), "DistriNode.layerKey")
  }
})

const refuse = () => Effect.succeed(false)

it.effect("[OP1] a guard is refused where only a handler is taken", () =>
  assertRefuses(
    (service: any) => Layer.suspend(() => service.toLayer(refuse, () => Effect.void)),
    [Ping, "only a query has a guard"],
    [Mutation.make("Pay"), "only a query has a guard"]
  )
)

const takeOne = { inc: { stock: -1 } }
const inStock = { stock: { $gt: 5 } }
const deletion = { _tag: "DeleteDocument", collection: "items", id: "tea" }

/** `db` is a client or a node's database. */
const mistakes = (db: any, items: any): ReadonlyArray<readonly [any, string]> => [
  [items.update("tea", { ...takeOne, if: inStock }), "it belongs in the options"],
  [items.update("tea", { set: { stock: 0 }, incr: { stock: 1 } }), `"incr"; did you mean "inc"?`],
  [items.update("tea", takeOne, { set: { stock: 0 } }), "it belongs in the changes"],
  [items.update("tea", { ...takeOne, if: inStock }, { if: {} }), "it belongs in the options"],
  [items.update("tea", takeOne, 1), "as an object"],
  [items.update("tea", takeOne, { timeout: { ms: 500 } }), "must be a duration"],
  [items.operations.add({ stock: 1 }, { if: inStock }), "it has none"],
  [db.transaction((tx: any) => tx.collection(Items).add({ stock: 1 }, { if: {} })), "it has none"],
  [db.transaction((tx: any) => tx.execute(deletion, { if: inStock })), "it has none"],
  [db.transaction((tx: any) => tx.collection(Items).find({}, { limit: 1 })), "in the query"],
  [items.read({ sort: [["stock", "desc"]] }), "a list, as in"],
  [db.documents.read({ collection: "items", projection: { include: [], exclude: [] } }), "either"],
  [items.update("tea", takeOne, { ifrev: 1 }), `"ifRev"?`],
  [items.update("tea", takeOne, { colour: 1 }), `no option "colour"`],
  [items.update("new", takeOne, { upsert: "no" }), "true or false"],
  [items.updateOne({}, takeOne, { limit: 5 }), `no option "limit"`],
  [items.updateAll({}, takeOne, { limt: 5 }), `"limit"?`],
  [items.findOneAndUpdate({}, takeOne, { returnDocument: "after" }), `"returning"?`],
  [items.replace({ _id: "tea", stock: 0 }, { where: inStock }), `"if"?`],
  [items.delete("tea", { rev: 1 }), `"ifRev"?`],
  [items.deleteAll({}, { upsert: true }), `no option "upsert"`],
  [items.findOneAndDelete({}, { returning: "after" }), `one of "before"`],
  [items.add({ stock: 1 }, { idempotenceKey: "a" }), `"idempotencyKey"?`],
  [items.addAll([{ stock: 1 }], { ordered: false }), `no option "ordered"`],
  [items.operations.delete("tea", { idempotencyKey: "a" }), `no option "idempotencyKey"`],
  [db.documents.execute(deletion, { ifRev: 1 }), `a write has no option "ifRev"`],
  [db.documents.execute({ ...deletion, ifrev: 1 }), `"ifRev"?`],
  [db.documents.execute({ _tag: "Batch", operations: [deletion], if: inStock }), `no field "if"`],
  [db.documents.execute({ _tag: "Batch", operations: [{ ...deletion, iff: {} }] }), `"if"?`],
  [
    db.documents.execute({
      _tag: "CreateIndex",
      collection: "items",
      index: { name: "a", keys: ["a"], uniq: true }
    }),
    `no option "uniq"`
  ],
  [db.transaction((tx: any) => tx.collection(Items).delete("tea", { iff: inStock })), `"if"?`],
  [db.transaction((tx: any) => tx.execute(deletion), { idempotencyKey: "a" }), "use a Mutation"],
  [
    bulkLoad(db.documents, "items", Stream.make({ stock: 1 }), { onConflict: "skip" as never }),
    `"keep"`
  ],
  [Backup.restore(db.documents, [], { drop: "false" as never }), "true or false"],
  [items.read({ where: inStock }), `"filter"?`],
  [items.read({ sort: { stock: 1 } }), "a list, as in"],
  [db.documents.read({ collection: "items", projection: ["stock"] }), "{ include: paths }"],
  [items.read({ limit: 1 }, { limit: 2 }), "it belongs in the options"],
  [items.read({ tenant: "a" }), `no field "tenant"`],
  [items.read({ limit: 1 }), "it belongs in the options"],
  [items.read({}, { sort: [] }), "it belongs in the query"],
  [items.explain({ fitler: inStock }), `"filter"?`],
  [items.get("tea", { consistency: "strong" }), `one of "linearizable"`],
  [items.count({}, { consistancy: "local" }), `"consistency"?`],
  [items.distinct("stock", {}, { limits: 1 }), `"limit"?`],
  [items.aggregate({ groupby: "stock" }), `"groupBy"?`],
  [Stream.runHead(items.live({ filters: inStock })), `"filter"?`],
  [Stream.runHead(items.watch({ form: "start" })), `"from"?`],
  [db.documents.read({ collection: "items", filer: inStock }), `"filter"?`]
]

test("[OP1] a read or write with a misspelt or misplaced name is refused, and changes nothing", function* () {
  const { context } = yield* start()
  const client = yield* Effect.provideService(Client, Client, yield* clientAs(cloudKey))
  const stored = client.collection(Items)
  yield* stored.create
  const { version } = yield* stored.add({ _id: "tea", stock: 1 })
  for (const db of [client, Context.get(context, Database)])
    for (const [attempt, cure] of mistakes(
      db,
      Collection.over<typeof document, unknown>(db.documents, Items)
    ))
      assert.include(yield* messageOf<never>(attempt), cure)
  assert.deepStrictEqual((yield* stored.read()).found, [
    { document: { _id: "tea", stock: 1 }, rev: version }
  ])

  const { call, sendData }: any = client
  assert.include(yield* messageOf<never>(call(Ping, undefined, { timeoutMs: 5 })), `"timeout"?`)
  assert.include(
    yield* messageOf<never>(call(Ping, undefined, { timeout: { ms: 5 } })),
    `{"ms":5} is not a duration`
  )
  assert.include(yield* messageOf<never>(call(Ping, undefined, { user: {} })), "Me.as(user)")
  assert.include(
    yield* messageOf<never>(sendData(json(1), "Ping", { params: [] })),
    "sendDataWithParams"
  )

  // One object may serve as both arguments.
  const both = { ...takeOne, if: inStock }
  assert.include(yield* messageOf(stored.update("tea", both, both)), "ConditionFailed")
})

const unset = (...names: ReadonlyArray<string>): any =>
  Object.fromEntries(names.map((name) => [name, undefined]))

test("[OP2] an option that is undefined has its default", function* () {
  assert.equal(limitsFor(0, { queueMax: undefined } as never).queueMax, defaultLimits.queueMax)
  class Echo extends Service.make("Echo", { bytes: unset("decode", "encode") }) {}
  yield* startNode(
    RpcGroup.make(Echo),
    Echo.toLayer(() => Effect.void),
    {
      limits: unset(...Object.keys(defaultLimits)),
      log: { membership: unset("votersMax", "presentMs") }
    }
  )
  const client = yield* clientAs(cloudKey)
  assert.lengthOf(yield* client.sendData(json(1), "Echo"), 0)
  const indexes = [{ name: "stock", keys: ["stock"], ...unset("unique") }]
  const items = client.collection(Collection.make("items", { document, indexes }))
  yield* items.create
  yield* items.update(
    "tea",
    { set: { stock: 1 }, ...unset("inc") },
    { upsert: true, ...unset("if", "sort") }
  )
  assert.isTrue(Option.isSome(yield* items.get("tea", unset("consistency"))))
  const query = { collection: "items", ...unset("filter", "sort") }
  assert.equal((yield* client.documents.explain(query)).scanned, 1)
})
