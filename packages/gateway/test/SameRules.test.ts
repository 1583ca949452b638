/** HTTP and the WebSocket, in front of a collection whose stored documents have more fields than its schema. */
import { Collection } from "@distri/core"
import { Preview } from "@distri/database/protocol/WriteServices"
import { LiveQuery } from "@distri/database/protocol/QueryServices"
import { Watch } from "@distri/database/protocol/WatchService"
import { assert } from "@effect/vitest"
import { Effect, Option, Schema } from "effect"
import { long } from "../../harness/tags.ts"
import { bearer, byToken, startGateway, startNode, test } from "./support.ts"

const { optionalKey: optional, String: Text, Struct } = Schema
const collection = "users"
const Users = Collection.make(collection, {
  document: Struct({
    _id: Text,
    name: Text,
    nick: optional(Text),
    born: optional(Schema.Date),
    seen: optional(Schema.DateFromString),
    trips: optional(Schema.Array(Schema.Date)),
    json: optional(Schema.MutableJson),
    custom: optional(Schema.declare((value): value is { a: number } => value instanceof Object)),
    open: optional(Struct({})),
    home: optional(Struct({ city: Text })),
    pets: optional(Schema.Array(Struct({ kind: Text })))
  }),
  indexes: [{ name: "name", keys: ["name"], unique: true }],
  upgrades: [
    Collection.upgrade(Struct({ _id: Text, login: Text }), ({ login }) => ({ name: login })),
    Collection.upgrade(Struct({ _id: Text, alias: Text }), (old) => ({ ...old, name: old.alias }))
  ]
})
const shown = { _id: "ada-id", name: "ada", home: { city: "Rome" }, pets: [{ kind: "cat" }] }
const stored = {
  ...shown,
  role: "secret",
  home: { city: "Rome", code: "secret" },
  pets: [{ kind: "cat", chip: "secret" }]
}
const id = shown._id

const start = Effect.gen(function* () {
  const { client } = yield* startNode
  yield* client.collection(Users).create
  const store = (document: object) =>
    client.documents.execute({ _tag: "AddDocument", collection, document: document as never })
  yield* store(stored)
  const gateway = yield* startGateway(client, {
    ...byToken,
    collections: [Users],
    authorize: (user, { action }) => user.id === "admin" || user.id === action
  })
  const storedNow = (_id = id) =>
    Effect.map(client.documents.get(collection, _id), (found) => Option.getOrThrow(found).document)
  return { ...gateway, page: yield* gateway.connect("admin"), store, storedNow }
})

const outcomeOf = (request: Effect.Effect<unknown, { readonly _tag: string }>) =>
  Effect.match(request, { onSuccess: () => "ok", onFailure: ({ _tag }) => _tag })

long(test)(
  "[GW14] the same queries and updates have the same outcome over HTTP and WebSocket",
  function* () {
    const { page, send, storedNow } = yield* start
    const overHttp = (line: string, body?: object) =>
      Effect.map(send(line, body, bearer("admin")), ({ json }) => json.code ?? "ok")
    for (const [expected, filter, sortBy = "name"] of [
      ["ok", { "home.city": "Rome", pets: { $elemMatch: { kind: "cat" } } }],
      ["FilterError", { nmae: { $ne: "" } }],
      ["FilterError", { $or: [{ "home.code": "secret" }] }],
      ["FilterError", { pets: { $elemMatch: { chip: "secret" } } }],
      ["FilterError", { born: { $ne: "soon" } }],
      ["InvalidQuery", {}, "role"]
    ] as const) {
      const outcomes = yield* Effect.all([
        overHttp(`GET /collections/users?filter=${JSON.stringify(filter)}&sort=${sortBy}`),
        outcomeOf(page.documents.read({ collection, filter, sort: [[sortBy, 1]] }))
      ])
      assert.deepEqual(outcomes, [expected, expected], JSON.stringify(filter))
    }
    for (const [expected, changes] of [
      ["ok", { set: { name: "ada" }, unset: ["nick"], if: { name: "ada" } }],
      ["FilterError", { set: { name: "eve" }, if: { role: "secret" } }],
      ["InvalidDocument", { set: { "home.code": "" } }],
      ["InvalidDocument", { setOnInsert: { role: "" }, upsert: true }],
      ["InvalidDocument", { set: { seen: "room 7" } }],
      ["InvalidDocument", { unset: ["role"] }],
      ["InvalidDocument", { rename: { role: "nick" } }],
      ["InvalidDocument", { rename: { name: "role" } }],
      ["InvalidDocument", { currentDate: { role: true } }],
      ["InvalidDocument", { pull: { pets: { chip: "secret" } } }],
      ["InvalidDocument", { pull: { trips: { $ne: "2026-02-30" } } }],
      ["InvalidDocument", { push: { pets: { $each: [], $sort: [["chip", 1]] } } }]
    ] as const) {
      const update = { _tag: "UpdateDocument", collection, id, ...changes } as const
      const outcomes = yield* Effect.all([
        overHttp(`PATCH /collections/users/${id}`, changes),
        outcomeOf(page.documents.execute(update)),
        outcomeOf(page.documents.execute({ _tag: "Batch", operations: [update], reads: [] })),
        outcomeOf(page.call(Preview, { write: update }))
      ])
      assert.deepEqual(outcomes, Array(4).fill(expected), JSON.stringify(changes))
    }
    const upsert = { filter: { seen: "room 7" }, set: { name: "eve" }, upsert: true }
    assert.strictEqual(
      yield* outcomeOf(page.documents.execute({ _tag: "UpdateDocuments", collection, ...upsert })),
      "FilterError"
    )
    const document = { _id: "..", name: "dots" }
    assert.deepEqual(
      yield* Effect.all([
        overHttp("POST /collections/users", document),
        outcomeOf(page.documents.execute({ _tag: "AddDocument", collection, document }))
      ]),
      ["InvalidDocument", "InvalidDocument"]
    )
    assert.deepEqual(yield* storedNow(), stored)
  }
)

const searchIn = (field: string) => ({ $search: { text: "a", fields: [field] } })

test("[GW14] no request of a page names a hidden field, and no reply has one", function* () {
  const { page, storedNow } = yield* start
  const { call, documents } = page
  const filter = { role: { $ne: "" } }
  const set = { name: "eve" }
  const constraints = [{ filter, path: "", issue: "" }]
  const refused: ReadonlyArray<Effect.Effect<unknown, { readonly message: string }>> = [
    documents.count(collection, filter),
    documents.count(collection, searchIn("role")),
    documents.count(collection, { $near: { field: "role", vector: Uint8Array.of(1) } }),
    documents.read({ collection, sort: [["role.$folded", 1]] }),
    documents.explain({ collection, filter }),
    documents.read({ collection, projection: { include: ["role"] } }),
    documents.distinct(collection, "role"),
    documents.aggregate({ collection, groupBy: ["name", "role"] }),
    documents.aggregate({ collection, fields: { most: { $max: "role" } } }),
    call(Watch, { collection, filter }),
    call(LiveQuery, { collection, filter }),
    call(Preview, { read: { collection, filter } }),
    ...(
      [
        { _tag: "DeleteDocuments", collection, filter },
        { _tag: "DeleteDocuments", collection, filter: {}, due: "role" },
        { _tag: "UpdateDocuments", collection, filter: {}, sort: [["role", 1]], set },
        { _tag: "UpdateDocuments", collection, filter: { role: "admin" }, set, upsert: true },
        {
          _tag: "Batch",
          operations: [{ _tag: "UpdateDocument", collection, id, set, constraints }],
          reads: []
        },
        { _tag: "Batch", operations: [], reads: [{ collection, filter, position: 0, hash: 0 }] }
      ] as const
    ).map((operation) => documents.execute(operation))
  ]
  for (const request of refused)
    assert.match((yield* Effect.flip(request)).message, /no such field/)
  for (const path of ["$score", "name.$folded"])
    yield* documents.read({ collection, filter: searchIn("name"), sort: [[path, -1]] })

  const { token: after } = yield* call(Watch, { collection })
  const update = { _tag: "UpdateDocument", collection, id, set, returning: "before" } as const
  const answered: ReadonlyArray<Effect.Effect<unknown, unknown>> = [
    documents.get(collection, id),
    Effect.all([documents.get(collection, id), documents.get(collection, "b")], { concurrency: 2 }),
    documents.read({ collection, projection: { include: ["home"] } }),
    documents.distinct(collection, "home"),
    documents.aggregate({
      collection,
      groupBy: ["home"],
      fields: { most: { $max: "home" } },
      sort: [["most", 1]]
    }),
    call(LiveQuery, { collection }),
    call(Preview, { read: { collection, filter: {} } }),
    call(Preview, { write: update }),
    documents.execute(update),
    call(Watch, { collection, after })
  ]
  for (const request of answered) {
    const text = JSON.stringify(yield* request)
    assert.deepEqual([text.includes("Rome"), text.includes("secret")], [true, false], text)
  }
  yield* documents.execute({ _tag: "UpdateDocument", collection, id, replace: set })
  assert.deepEqual(yield* storedNow(), { _id: id, name: "eve", role: "secret" })
})

test("[GW14] a page reads and updates a document of an earlier schema, which keeps its hidden fields", function* () {
  const { page, store, storedNow } = yield* start
  yield* store({ _id: "old", login: "bob", role: "secret" })
  assert.notInclude(JSON.stringify(yield* page.documents.get(collection, "old")), "secret")
  const users = page.collection(Users)
  assert.strictEqual(Option.getOrThrow(yield* users.get("old")).document.name, "bob")
  yield* users.update("old", { set: { nick: "b" } })
  assert.include(yield* storedNow("old"), { name: "bob", nick: "b", role: "secret" })
})

test("[GW14] a page gets the same document as HTTP, whatever its schema and upgrades", function* () {
  const { page, send, store } = yield* start
  const inner = { a: 1 }
  yield* store({ _id: "opaque", name: "eve", json: inner, custom: inner, open: inner })
  yield* store({ _id: "copied", alias: "bob", role: "secret" })
  for (const _id of ["opaque", "copied"]) {
    const { json } = yield* send(`GET /collections/users/${_id}`, "", bearer("admin"))
    assert.deepEqual(Option.getOrThrow(yield* page.collection(Users).get(_id)).document, json)
    assert.notInclude(JSON.stringify(yield* page.documents.get(collection, _id)), "secret")
  }
})

test("[GW14] a duplicate key names the other document only to a user who may read it", function* () {
  const { connect, send } = yield* start
  const add = { _tag: "AddDocument", collection, document: { _id: "b", name: "ada" } } as const
  for (const user of ["admin", "write"]) {
    const { call, documents } = yield* connect(user)
    const errors = yield* Effect.all([
      Effect.map(send("POST /collections/users", add.document, bearer(user)), ({ json }) => json),
      Effect.flip(documents.execute(add)),
      Effect.flip(documents.execute({ _tag: "Batch", operations: [add] })),
      Effect.flip(call(Preview, { write: add }))
    ])
    for (const text of errors.map((error) => JSON.stringify(error)))
      assert.deepEqual([text.includes("DuplicateKey"), text.includes(id)], [true, user === "admin"])
  }
})
