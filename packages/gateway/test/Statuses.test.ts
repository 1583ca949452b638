/** The statuses of valid payloads whose values the database refuses. */
import { Client, CloudNode, Collection, db, Mutation, Query, Service } from "@distri/core"
import { assert } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { long } from "../../harness/tags.ts"
import { startGateway, test } from "./support.ts"

const Note = Schema.Struct({ _id: Schema.String, tag: Schema.String, text: Schema.String })
const Notes = Collection.make("notes", {
  document: Note,
  indexes: [{ name: "tag", keys: ["tag"] }]
})

class Put extends Mutation.make("Put", { payload: Note, success: Schema.String }) {}
class Relay extends Service.make("Relay", { payload: Note, success: Schema.String }) {}
class Find extends Query.make("Find", { payload: Schema.Json }) {}
const Api = RpcGroup.make(Put, Relay, Find)

const start = Effect.gen(function* () {
  const node = Layer.provide(
    CloudNode.layer(Api, { listen: "127.0.0.1:0", collections: [Notes] }),
    [
      Put.toLayer(function* (note) {
        if (note.text === "bug") throw new Error("a secret")
        if (note.text === "partial")
          yield* db(Notes).update("a", { set: { tag: "" } }, { upsert: true })
        yield* db(Notes).replace(note, { upsert: true })
        return note.text
      }),
      Relay.toLayer((note) => Effect.orDie(Client.use((client) => client.call(Put, note)))),
      Find.toLayer(function* (query) {
        yield* db(Notes).page(query as {})
      })
    ]
  )
  const { address } = Context.get(yield* Layer.build(node), CloudNode)
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
  return {
    client,
    ...(yield* startGateway(client, { services: Api, limits: { bodyBytesMax: 5e6 } }))
  }
})

const nested = (depth: number): object => (depth === 0 ? { tag: "" } : { $or: [nested(depth - 1)] })

const note = { _id: "a", tag: "", text: "" }

long(test)(
  "[GW70] a value that cannot be written has its status, also in a retry or a nested call",
  function* () {
    const { client, refuses, send } = yield* start
    let keys = 0
    for (const [status, code, changes] of [
      [400, "InvalidCommand", { _id: "x".repeat(200) }],
      [400, "InvalidCommand", { _id: "" }],
      [400, "InvalidDocument", { tag: "x".repeat(5000) }],
      [400, "a field is missing", { text: "partial" }],
      [413, "DocumentTooLarge", { text: "x".repeat(600_000) }],
      [413, "TooLarge", { text: "x".repeat(4_000_000) }],
      [413, "TooLarge", { text: "\u0001".repeat(20_000) }],
      [500, "its log has the cause", { text: "bug" }]
    ] as const) {
      const key = { "idempotency-key": String(keys++).padStart(20, "0") }
      for (const name of ["Put", "Put", "Relay"])
        yield* refuses(status, code, `POST /call/${name}`, { ...note, ...changes }, key)
    }
    assert.strictEqual(yield* client.collection(Notes).count(), 0)
    const key = { "idempotency-key": "a-key-that-is-used-twice" }
    yield* send("POST /call/Put", note, key)
    yield* refuses(422, "IdempotencyKeyReused", "POST /call/Put", { ...note, text: "other" }, key)
  }
)

test("[GW70] a value that cannot be searched has its status, and a mistake in the code 500", function* () {
  const { refuses } = yield* start
  yield* refuses(400, "FilterError", "POST /call/Find", { filter: { tag: "x".repeat(20_000) } })
  for (const [status, code, query] of [
    [400, "FilterError", { filter: { tag: { $contains: "x".repeat(300) } } }],
    [400, "FilterError", { filter: nested(21) }],
    [400, "InvalidQuery", { skip: -1 }],
    [400, "Invalid", { sort: Array.from("abcdefghi", (path) => [path, 1]) }],
    [400, "InvalidQuery", { limit: 0.5 }],
    [400, "Invalid", { sort: [["a..b", 1]] }],
    [400, "Invalid", { sort: [["$a", 1]] }],
    [400, "CursorInvalid", { cursor: "x" }],
    [500, "ServiceFailed", { filter: { tag: { $near: 1 } } }]
  ] as const) {
    yield* refuses(status, code, "POST /call/Find", query)
    yield* refuses(
      status,
      code,
      `GET /live/Find?payload=${encodeURIComponent(JSON.stringify(query))}`
    )
  }
})
