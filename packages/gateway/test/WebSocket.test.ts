import { assert } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Option, Queue, Schema, Stream } from "effect"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { once } from "node:events"
import { WebSocket } from "ws"
import { Client, CloudNode, Collection, CurrentRequest, Service } from "@distri/core"
import { Preview } from "@distri/database/protocol/WriteServices"
import { aliasesOf } from "@distri/database/protocol/numberedServices"
import { Aggregate } from "@distri/database/protocol/QueryServices"
import { Watch } from "@distri/database/protocol/WatchService"
import { WrappedRpcError } from "@distri/rpc/server/serverCodecs"
import * as GeneratedKey from "@distri/rpc/request/GeneratedKey"
import { DeadlineExceeded } from "@distri/rpc/request/RpcError"
import { long } from "../../harness/tags.ts"
import { Problem } from "../src/http/problem.ts"
import {
  Absent,
  bearer,
  Buy,
  byToken,
  Count,
  Echo,
  eventually,
  Hidden,
  Hold,
  Notes,
  Secrets,
  SoldOut,
  start,
  startGateway,
  Sum,
  test
} from "./support.ts"

const failureOf = <A>(
  effect: Effect.Effect<A, { readonly _tag: string; readonly message: string }>
) => Effect.map(Effect.flip(effect), ({ _tag, message }) => `${_tag}: ${message}`)

test("the ordinary Client calls services and streams through the WebSocket", function* () {
  const { call, sendData, stream, upload } = yield* (yield* start()).connect()
  assert.deepStrictEqual(yield* call(Buy, { item: "tea" }), { item: "tea", at: new Date(0) })
  assert.instanceOf(yield* Effect.flip(call(Buy, { item: "lamp" })), SoldOut)
  assert.match(yield* failureOf(call(Buy, { item: "bug" })), /^ServiceFailed: Buy failed on 127/)
  const bytes = Buffer.alloc(1_000_000, "abc")
  assert.isTrue(bytes.equals(yield* sendData(bytes, "Echo")))
  assert.include(yield* failureOf(call(Echo, new Uint8Array(1_100_000))), "BodyTooLarge")
  assert.deepStrictEqual(yield* Stream.runCollect(stream(Count, 2)), [1, 2])
  assert.instanceOf(yield* Effect.flip(Stream.runDrain(stream(Count, 1))), SoldOut)
  assert.strictEqual(yield* upload(Sum, Stream.range(1, 100)), 5050)
})

test("[FN67] a stopped mutation reports its conflicts and the caller's own key", function* () {
  const Bill = Service.make("Bill", { repeat: "keyed" })
  const stop = CurrentRequest.use(({ idempotencyKey = "" }) => {
    const error = { service: "Bill", started: true, idempotencyKey, conflicts: 6 }
    return Effect.fail(new WrappedRpcError(new DeadlineExceeded(error)) as never)
  })
  const services = RpcGroup.make(Bill)
  const node = Layer.provide(
    CloudNode.layer(services, { listen: "127.0.0.1:0" }),
    Bill.toLayer(() => stop)
  )
  const { address } = Context.get(yield* Layer.build(node), CloudNode)
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
  const { connect, refuses } = yield* startGateway(client, {
    ...byToken,
    services,
    collections: []
  })
  const { call } = yield* connect("ada")
  const error = (yield* Effect.flip(
    call(Bill, undefined, { idempotencyKey: "k" })
  )) as DeadlineExceeded
  assert.deepEqual([error.service, error.conflicts, error.idempotencyKey], ["Bill", 6, "k"])
  yield* refuses(504, "stopped after 6 conflicts", "POST /call/Bill", "", bearer("ada"))
})

test("[DB27] the gateway passes on whether a browser's key is a generated one", function* () {
  const Bill = Service.make("Bill", { repeat: "keyed", success: Schema.Boolean })
  const services = RpcGroup.make(Bill)
  const node = Layer.provide(
    CloudNode.layer(services, { listen: "127.0.0.1:0" }),
    Bill.toLayer(() => Effect.map(CurrentRequest, GeneratedKey.isIn))
  )
  const { address } = Context.get(yield* Layer.build(node), CloudNode)
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
  yield* client.documents.execute({ _tag: "CreateCollection", collection: Notes.collection })
  const generated: Array<boolean> = []
  const execute: typeof client.documents.execute = (operation, options) =>
    GeneratedKey.Derived.use((key) => {
      generated.push(key === options?.idempotencyKey)
      return client.documents.execute(operation, options)
    })
  const observed = { ...client, documents: { ...client.documents, execute } }
  const { connect } = yield* startGateway(observed, { ...byToken, services, collections: [Notes] })
  const browser = yield* connect("ada")
  for (const options of [{}, { idempotencyKey: "k" }]) {
    generated.push(yield* browser.call(Bill, undefined, options))
    yield* browser.collection(Notes).deleteAll({}, options)
  }
  assert.deepEqual(generated, [true, true, false, false])
})

test("[DB77] operators see a default through the WebSocket", function* () {
  const n = Schema.Int.pipe(Schema.withDecodingDefaultKey(Effect.succeed(10)))
  const Counts = Collection.make("notes", { document: Schema.Struct({ _id: Schema.String, n }) })
  const { client, connect } = yield* start({ collections: [Counts] })
  const counts = (yield* connect()).collection(Counts)
  for (const _id of ["plain", "revision", "key"]) {
    const { version } = yield* client.documents.execute({
      _tag: "AddDocument",
      collection: "notes",
      document: { _id }
    })
    const options =
      _id === "revision" ? { ifRev: version } : _id === "key" ? { idempotencyKey: _id } : {}
    yield* counts.update(_id, { inc: { n: 1 } }, options)
    yield* counts.update(_id, { inc: { n: 1 } })
    assert.equal(Option.getOrThrow(yield* counts.get(_id)).document.n, 12)
  }
  const raiseAll = () => counts.updateAll({}, { inc: { n: 1 } }, { idempotencyKey: "all" })
  assert.deepEqual(yield* raiseAll(), yield* raiseAll())
  assert.equal(yield* counts.count({ n: 13 }), 3)
})

test("[DB82] [DB83] concurrent and repeated upserts start from the defaults through the WebSocket", function* () {
  let drawn = 0
  const n = Schema.Int.pipe(Schema.withConstructorDefault(Effect.succeed(10)))
  const serial = Schema.Int.pipe(Schema.withConstructorDefault(Effect.sync(() => (drawn += 1))))
  const Counts = Collection.make("notes", {
    document: Schema.Struct({ _id: Schema.String, n, serial })
  })
  const { connect } = yield* start({ collections: [Counts] })
  const all = [yield* connect(), yield* connect()].map((client) => client.collection(Counts))
  const [counts, raise, upsert] = [all[0]!, { inc: { n: 1 } }, { upsert: true }]
  const together = { concurrency: 2 }
  yield* Effect.forEach(all, (each) => each.update("a", raise, upsert), together)
  yield* Effect.forEach(all, (each) => each.updateOne({ _id: "b" }, raise, upsert), together)
  for (const [id, changes] of Object.entries({ c: raise, d: { set: { n: 1 } } })) {
    const write = () => counts.update(id, changes, { ...upsert, idempotencyKey: id })
    assert.deepEqual(yield* write(), yield* write())
  }
  assert.deepEqual(
    (yield* counts.read()).found.map(({ document }) => document.n),
    [12, 12, 11, 1]
  )
  const keyed = () => counts.updateOne({ _id: "e" }, raise, { ...upsert, idempotencyKey: "e" })
  assert.deepEqual(yield* keyed(), yield* keyed())
})

test("[QA10] an aggregation of a search is sorted by a computed field, under each name", function* () {
  const client = yield* (yield* start()).connect()
  const notes = client.collection(Notes)
  yield* notes.addAll([{ text: "red tea" }, { text: "green tea" }, { text: "red tea" }])
  const aggregation = {
    filter: { $search: { text: "tea", fields: ["text"] } },
    groupBy: "text",
    fields: { count: { $count: {} } },
    sort: [["count", -1]]
  } as const
  const expected = [
    { _id: "red tea", count: 2 },
    { _id: "green tea", count: 1 }
  ]
  assert.deepEqual((yield* notes.aggregate(aggregation)).groups, expected)
  for (const service of aliasesOf(Aggregate)) {
    const { groups } = yield* client.call(service, { collection: "notes", ...aggregation })
    assert.deepEqual(groups, expected)
  }
})

test("a text search is paged and followed through the WebSocket", function* () {
  const client = yield* (yield* start()).connect()
  const notes = client.collection(Notes)
  yield* notes.addAll([{ text: "Café" }, { text: "CAFE" }, { text: "tea" }])
  const filter = { text: { $contains: "cafe" } }
  assert.strictEqual(yield* Stream.runCount(notes.stream({ filter }, { limit: 1 })), 2)
  const polled = yield* client.call(aliasesOf(Watch)[0]!, { collection: "notes", filter })
  assert.strictEqual(polled.node, (yield* client.call(Watch, { collection: "notes" })).node)
  const results = yield* Stream.toQueue(notes.live({ filter }), { capacity: 1 })
  assert.lengthOf((yield* Queue.take(results)).found, 2)
  yield* notes.deleteAll(filter)
  assert.isEmpty((yield* Queue.take(results)).found)
})

long(test)(
  "[QA14] [QA15] a total and a list of 10,000 ids pass through the WebSocket",
  function* () {
    const notes = (yield* (yield* start()).connect()).collection(Notes)
    yield* notes.addAll(["0", "1", "x"].map((_id) => ({ _id, text: "" })))
    const filter = { _id: { $in: Array.from({ length: 10_000 }, (_, n) => `${n}`) } }
    const first = yield* notes.read({ filter }, { limit: 1, total: true })
    const second = yield* notes.read({ filter }, { cursor: first.next, total: true })
    assert.deepStrictEqual([first.total, second.total], [2, 2])
    const byCount = { fields: { n: { $count: {} } }, sort: [["n", 1]] } as const
    assert.deepStrictEqual((yield* notes.aggregate({ filter, ...byCount })).groups, [
      { _id: null, n: 2 }
    ])
    const results = yield* Stream.toQueue(notes.live({ filter }), { capacity: 1 })
    assert.lengthOf((yield* Queue.take(results)).found, 2)
    yield* notes.delete("0")
    assert.lengthOf((yield* Queue.take(results)).found, 1)
  }
)

test("the ordinary Client writes, reads and watches a collection through the WebSocket", function* () {
  const notes = (yield* (yield* start()).connect()).collection(Notes)
  yield* notes.addAll(["a", "b", "c"].map((_id) => ({ _id, text: "" })))
  const changes = yield* Stream.toQueue(notes.watch({ filter: { _id: "a" }, from: "start" }), {
    capacity: 10
  })
  assert.deepStrictEqual(
    (yield* Queue.takeN(changes, 2)).map(({ kind }) => kind),
    ["initial", "ready"]
  )
  yield* Effect.all(
    [
      notes.update("a", { inc: { stars: 1 } }),
      notes.replace({ _id: "b", text: "new" }),
      notes.delete("c")
    ],
    { concurrency: 3 }
  )
  const a = { _id: "a", text: "", stars: 1 }
  assert.deepInclude(yield* Queue.take(changes), { after: a })
  const all = yield* Stream.runCollect(notes.stream({}, { mode: "snapshot", limit: 1 }))
  assert.deepStrictEqual(
    all.map(({ document }) => document),
    [a, { _id: "b", text: "new", stars: 0 }]
  )
  assert.deepStrictEqual(yield* notes.distinct("text"), ["", "new"])
  assert.include(yield* failureOf(notes.add(a)), "DuplicateKey")
})

test("guards, writes by filter and transactions work through the WebSocket", function* () {
  const { client, connect } = yield* start()
  const { collection, transaction } = yield* connect()
  const notes = collection(Notes)
  yield* notes.add({ _id: "a", text: "" })
  assert.include(
    yield* failureOf(notes.update("a", { inc: { stars: 1 } }, { if: { stars: 9 } })),
    "ConditionFailed"
  )
  const { found } = yield* notes.updateAll(
    { stars: 0 },
    { max: { stars: 2 } },
    { returning: "after" }
  )
  assert.strictEqual(found[0]?.document.stars, 2)
  const outside = yield* Effect.context<never>()
  const id = yield* transaction(function* (tx) {
    const { stars } = Option.getOrThrow(yield* tx.collection(Notes).get("a"))
    // Makes the first attempt conflict.
    yield* Effect.setContext(client.collection(Notes).update("a", { set: { stars: 4 } }), outside)
    yield* tx.collection(Notes).update("a", { mul: { stars: 0.5 } })
    return yield* tx.collection(Notes).add({ text: "copy", stars })
  })
  assert.strictEqual(Option.getOrThrow(yield* notes.get(id)).document.stars, 4)
})

test("[DB88] a page's transaction is refused while a unique index is missing", function* () {
  const document = Schema.Struct({ _id: Schema.String, slug: Schema.String })
  const indexes = [{ name: "slug", keys: ["slug"], unique: true }] as const
  const [Plain, Unique] = [
    Collection.make("slugs", { document }),
    Collection.make("slugs", { document, indexes })
  ]
  const { client, connect } = yield* start({ collections: [Unique] })
  yield* client.collection(Plain).create
  const { transaction } = yield* connect()
  const adding = transaction(function* (tx) {
    yield* tx.collection(Plain).count()
    yield* tx.collection(Plain).add({ slug: "a" })
  })
  assert.include(yield* failureOf(adding), "unique")
  assert.strictEqual(yield* client.collection(Plain).count(), 0)
})

test("[GW1] a login that is refused with status 403 fails as NotAuthorized", function* () {
  const refusal = new Problem(403, "verify your address")
  const { connect } = yield* start({ authenticate: () => Effect.fail(refusal) as never })
  const page = yield* connect("ada")
  assert.match(yield* failureOf(page.call(Buy, { item: "tea" })), /^NotAuthorized.*verify your/)
})

long(test)("[GW1] each WebSocket has the rights of its own user", function* () {
  const { client, connect } = yield* start({
    ...byToken,
    authorize: ({ id }, { action }) => id === "ädmin =" || id === action
  })
  const [stranger, reader, writer, admin] = yield* Effect.all([
    connect(),
    connect("read"),
    connect("write"),
    connect("ädmin =")
  ])
  assert.match(yield* failureOf(stranger.call(Buy, { item: "tea" })), /^NotAuthorized.*log in/)
  assert.match(
    yield* failureOf(reader.call(Buy, { item: "tea" })),
    /^NotAuthorized.*may not call Buy/
  )
  assert.include(yield* failureOf(Stream.runDrain(reader.stream(Count, 2))), "may not call Count")
  assert.include(
    yield* failureOf(reader.collection(Notes).add({ text: "" })),
    "may not write notes"
  )
  assert.include(yield* failureOf(writer.collection(Notes).count()), "may not read notes")
  assert.include(
    yield* failureOf(writer.collection(Notes).findOneAndDelete({})),
    "may not read notes"
  )
  assert.strictEqual(yield* reader.collection(Notes).count(), 0)

  assert.include(yield* failureOf(admin.call(Hidden, undefined)), "ServiceNotFound")
  assert.notInclude(yield* failureOf(admin.call(Absent, undefined)), "Hidden")
  assert.include(
    yield* failureOf(admin.collection(Notes).drop),
    "does not forward DeleteCollection"
  )
  assert.include(
    yield* failureOf(admin.collection(Notes).alter),
    "does not forward AlterCollection"
  )
  const secrets = admin.collection(Secrets)
  const operations = [
    yield* admin.collection(Notes).operations.add({ text: "" }),
    yield* secrets.operations.add({})
  ]
  for (const request of [
    secrets.get("a"),
    secrets.read(),
    secrets.read({}, { skip: 1 }),
    secrets.count(),
    admin.transaction((tx) => tx.count("secrets")),
    admin.call(Preview, { write: { _tag: "DeleteDocuments", collection: "secrets", filter: {} } }),
    admin.documents.execute({
      _tag: "Batch",
      operations: operations.slice(0, 1),
      reads: [{ collection: "secrets", filter: {}, position: 0, hash: 0 }]
    }),
    secrets.distinct("_id"),
    Stream.runDrain(secrets.watch()),
    secrets.add({}, { idempotencyKey: "k" }),
    admin.documents.execute({ _tag: "Batch", operations })
  ])
    assert.include(yield* failureOf<unknown>(request), 'does not expose the collection "secrets"')
  assert.strictEqual(yield* client.collection(Notes).count(), 0)
})

long(test)("[GW3] an untyped write through the WebSocket has to fit the schema", function* () {
  const { documents } = yield* (yield* start()).connect()
  const add = { _tag: "AddDocument", collection: "notes" } as const
  const update = { _tag: "UpdateDocument", collection: "notes", id: "a" } as const
  yield* documents.execute({ ...add, document: { _id: "a", text: "" } })
  for (const operation of [
    { ...add, document: { text: 1 } },
    { ...update, set: { text: 1 } },
    { ...update, unset: ["text"] },
    { _tag: "UpdateDocuments", collection: "notes", filter: {}, inc: { stars: 0.5 } } as const,
    { _tag: "Batch", operations: [{ ...update, unset: ["text"] }], reads: [] } as const,
    { ...update, replace: { other: 1 } }
  ])
    assert.include(yield* failureOf(documents.execute(operation)), "InvalidDocument")
})

long(test)("[GW5] a write of a session takes effect once, and only for its own user", function* () {
  const { connect } = yield* start(byToken)
  const add = (user: string) =>
    Effect.flatMap(connect(user), ({ collection }) =>
      collection(Notes).add({ text: "" }, { idempotencyKey: "session/s/1" })
    )
  const { id } = yield* add("one")
  assert.strictEqual((yield* add("one")).id, id)
  assert.notStrictEqual((yield* add("two")).id, id)
})

long(test)("[GW9] a gateway that stops answers the running calls of a WebSocket", function* () {
  const { connect, handlers, stop } = yield* start()
  const { call, nodes } = yield* connect()
  const held = yield* Effect.forkChild(call(Hold, undefined))
  yield* eventually(() => handlers.running === 1)
  const stopping = yield* Effect.forkChild(stop)
  yield* Stream.runDrain(
    Stream.takeUntil(nodes, (views) => [...views.values()][0]?.info.state === "draining")
  )
  yield* handlers.gate.open
  yield* Fiber.joinAll([held, stopping])
})

test("a WebSocket that sends text, no frame or a huge message is closed", function* () {
  const { connect, url } = yield* start()
  for (const message of ["hello", Buffer.from("no frame"), Buffer.alloc(100_000)]) {
    const socket = new WebSocket(`${url}/distri`)
    socket.on("open", () => socket.send(message))
    yield* Effect.promise(() => once(socket, "close"))
  }
  yield* (yield* connect()).call(Buy, { item: "tea" })
})
