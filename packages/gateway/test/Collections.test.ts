import { assert } from "@effect/vitest"
import { Client, CloudNode, Collection, History } from "@distri/core"
import { Context, Effect, Layer, Option } from "effect"
import { RpcGroup } from "effect/rpc"
import { Notes, start, startGateway, test, testBoth } from "./support.ts"

const notes = "/collections/notes"

testBoth(
  "a document is added, read, updated, replaced and deleted, guarded by its ETag",
  function* (how) {
    const { refuses, send } = yield* start(how)
    const added = yield* send(`POST ${notes}`, { text: "a" })
    const { etag, location } = added.headers
    const _id = added.json.id
    const read = yield* send(`GET ${location}`)
    assert.deepStrictEqual(
      [added.status, read.headers.etag, read.json],
      [201, etag, { _id, text: "a", stars: 0 }]
    )
    yield* refuses(409, "DuplicateKey", `POST ${notes}`, read.json)

    const updated = yield* send(`PATCH ${location}`, { inc: { stars: 2 } }, { "if-match": etag })
    assert.strictEqual((yield* send(`GET ${location}`)).json.stars, 2)
    for (const [method, body] of [
      ["PATCH", { inc: { stars: 1 } }],
      ["PUT", { text: "b" }],
      ["DELETE"]
    ])
      yield* refuses(412, "RevisionMismatch", `${method} ${location}`, body, { "if-match": etag })
    yield* send(
      `PUT ${location}`,
      { text: "b" },
      { "if-match": `W/${updated.headers.etag!.slice(0, -1)}-gzip"` }
    )
    assert.deepStrictEqual((yield* send(`GET ${location}`)).json, { _id, text: "b", stars: 0 })

    assert.strictEqual((yield* send(`DELETE ${location}`)).status, 200)
    yield* refuses(412, "DocumentNotFound", `PUT ${location}`, { text: "c" }, { "if-match": "*" })
    yield* refuses(404, "DocumentNotFound", `GET ${location}`)
    for (const expected of [
      [201, 1],
      [200, 0]
    ]) {
      const { json, status } = yield* send(`PUT ${location}`, { text: "c" })
      assert.deepStrictEqual([status, json.modified], expected)
    }
  }
)

test("an update takes the database's operators, a guard and `returning`", function* () {
  const { refuses, send } = yield* start()
  yield* send(`POST ${notes}`, { _id: "a", text: "", due: "2001-01-01" })
  const update = {
    if: { due: { $lt: "2002-01-01" } },
    currentDate: { due: "1 hour" },
    push: { files: { $each: [{ data: "AQ==" }] } },
    returning: "after"
  }
  assert.deepStrictEqual((yield* send(`PATCH ${notes}/a`, update)).json.document.files, [
    { data: "AQ==" }
  ])
  yield* refuses(409, "ConditionFailed", `PATCH ${notes}/a`, update)
})

test("a find filters, sorts, skips and pages, and fails at a document that does not fit", function* () {
  const { client, send } = yield* start()
  yield* client
    .collection(Notes)
    .addAll([1, 2, 3, 4, 5].map((stars) => ({ _id: `n${stars}`, text: "", stars })))
  const query = `GET ${notes}?filter={"stars":{"$gt":1}}&sort=-stars,text&limit=2&skip=1`
  const first = (yield* send(`${query}&cursor=`)).json
  const second = (yield* send(`${query}&cursor=${first.next}&total=true`)).json
  assert.deepStrictEqual([first.total, second.total], [undefined, 4])
  assert.deepStrictEqual(
    [...first.documents, ...second.documents].map(({ _id }) => _id),
    ["n4", "n3", "n2"]
  )
  assert.isUndefined(second.next)
  yield* client.documents.execute({
    _tag: "AddDocument",
    collection: "notes",
    document: { _id: "odd" }
  })
  assert.strictEqual((yield* send(`GET ${notes}/`)).status, 500)
})

test("dates and bytes have the same JSON in documents, updates and filters", function* () {
  const { client, send } = yield* start()
  const note = {
    _id: "a",
    text: "2030-01-01",
    stars: 0,
    due: "2030-01-01T00:00:00.000Z",
    files: [{ data: "AQI=" }]
  }
  yield* send(`POST ${notes}`, note)
  for (const filter of [
    { due: { $in: ["2030-01-01T01:00:00+01:00"] } },
    { due: { $date: Date.UTC(2030, 0) } },
    { $or: [{ due: { $gt: "2029-12-31" } }] },
    { text: note.text },
    { files: { $elemMatch: { data: "AQI=" } } },
    { "files.data": "AQI=" }
  ])
    assert.deepStrictEqual(
      (yield* send(`GET ${notes}?filter=${encodeURIComponent(JSON.stringify(filter))}`)).json
        .documents,
      [note]
    )
  yield* send(`PATCH ${notes}/a`, { set: { due: "2031-01-01", "files.0.data": "Aw==" } })
  const { due, files } = Option.getOrThrow(yield* client.collection(Notes).get("a")).document
  assert.deepStrictEqual([due, [...files![0]!.data]], [new Date("2031-01-01"), [3]])
})

test("a field of bytes is renamed, even if its new name is valid base64", function* () {
  const { client, send } = yield* start()
  yield* send(`POST ${notes}`, { _id: "a", text: "", icon: "AQ==" })
  yield* send(`PATCH ${notes}/a`, { rename: { icon: "logo" } })
  const { icon, logo } = Option.getOrThrow(yield* client.collection(Notes).get("a")).document
  assert.deepStrictEqual([icon, logo], [undefined, Uint8Array.of(1)])
})

test("[GW3] a write that does not fit the schema is refused, and changes nothing", function* () {
  const { refuses, send } = yield* start()
  const note = { _id: "a", text: "a", stars: 0 }
  yield* send(`POST ${notes}`, note)
  yield* refuses(400, "text", `POST ${notes}`, { text: 1 })
  yield* refuses(400, "colour", `POST ${notes}`, { text: "", colour: "red" })
  yield* refuses(400, "not a date", `POST ${notes}`, { text: "", due: "2030-02-30" })
  yield* refuses(400, "differs", `PUT ${notes}/a`, { _id: "b", text: "" })
  for (const [words, update] of [
    ["stars", { set: { stars: "many" } }],
    ["due", { set: { due: "1/2/2030" } }],
    ["no such field", { inc: { strs: 1 } }],
    ["stars", { inc: { stars: 0.5 } }],
    ["no such field", { push: { files: { data: "", size: 0 } } }],
    ["no such field", { rename: { due: "until" } }],
    ["text", { unset: ["text"] }],
    ["an update looks like", { text: "b" }],
    ["an update looks like", { set: { text: "b" }, collection: "secrets" }],
    ["an update looks like", { unset: "text" }]
  ] as const)
    yield* refuses(400, words, `PATCH ${notes}/a`, update)
  assert.deepStrictEqual((yield* send(`GET ${notes}`)).json.documents, [note])
})

test("[GW6] Last-Event-ID resumes the changes without a gap, on another gateway", function* () {
  const { client, events, stop } = yield* start()
  const { add, addAll } = client.collection(Notes)
  const changes = `GET ${notes}/changes?from=start&filter={"text":"x"}`
  yield* add({ _id: "a", text: "x" })
  const next = yield* events(changes)
  assert.deepInclude((yield* next).data, {
    kind: "initial",
    document: { _id: "a", text: "x", stars: 0 }
  })
  assert.strictEqual((yield* next).data.kind, "ready")
  yield* addAll([
    { _id: "b", text: "x" },
    { _id: "c", text: "x" },
    { _id: "other", text: "y" }
  ])
  const { data, id } = yield* next
  assert.include(data, { kind: "entered", id: "b" })
  yield* stop
  yield* add({ _id: "d", text: "x" })

  const resumed = yield* (yield* startGateway(client)).events(changes, "", { "last-event-id": id })
  assert.strictEqual((yield* resumed).comment, "resumed")
  assert.deepStrictEqual(
    (yield* Effect.replicateEffect(resumed, 2)).map(({ data }) => data.id),
    ["c", "d"]
  )
  yield* client.collection(Notes).drop
  assert.strictEqual((yield* resumed).data.code, "CollectionDropped")
})

test("[GW6] a change that does not fit the schema is reported in its place", function* () {
  const { client, events } = yield* start()
  yield* client.collection(Notes).add({ _id: "a", text: "" })
  const next = yield* events(`GET ${notes}/changes`)
  yield* next
  const update = { _tag: "UpdateDocument", collection: "notes", id: "a" } as const
  const operations = ["b", 1, "c"].map((text) => ({ ...update, set: { text } }))
  yield* client.documents.execute({ _tag: "Batch", operations })
  assert.deepStrictEqual(
    (yield* Effect.replicateEffect(next, 3)).map(({ data }) => `${data.kind} ${data.id}`),
    ["changed a", "undecodable a", "changed a"]
  )
})

test("a quiet stream sends comments, so that proxies keep it open", function* () {
  const { events } = yield* start({ shorten: "15 seconds" })
  const next = yield* events(`GET ${notes}/changes`)
  assert.include(
    (yield* Effect.replicateEffect(next, 2)).map(({ comment }) => comment),
    ""
  )
})

test("[GW2] text that looks like HTML, a formula, a header or an event stays text", function* () {
  const { events, send } = yield* start()
  const next = yield* events(`GET ${notes}/changes`)
  yield* next
  for (const text of [
    "<script>alert(1)</script>",
    "=1+1",
    "a\r\nSet-Cookie: x=1",
    "\n\nevent: problem\ndata: 1\n\n",
    "a/b?c#%",
    "changes",
    "{id}",
    "名"
  ]) {
    const note = { _id: text, text, stars: 0 }
    const { headers } = yield* send(`POST ${notes}`, note)
    assert.isUndefined(headers["set-cookie"])
    assert.deepStrictEqual((yield* send(`GET ${headers.location}`)).json, note)
    assert.deepStrictEqual((yield* next).data.after, note)
  }
})

test("[TG6] a collection with triggers is read, but not written", function* () {
  const of = Collection.make("notes", { document: Notes.document })
  const collections = [of, History.make("changes", { of, fields: ["text"], retention: "1 day" })]
  const Node = CloudNode.layer(RpcGroup.make(), { listen: "127.0.0.1:0", collections })
  const { address } = Context.get(yield* Layer.build(Node), CloudNode)
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
  const { send } = yield* startGateway(client)
  for (const [line, body] of [
    [`POST ${notes}`, { text: "a" }],
    [`PUT ${notes}/a`, { text: "a" }],
    [`PATCH ${notes}/a`, { inc: { stars: 1 } }],
    [`DELETE ${notes}/a`]
  ] as const) {
    const { json, status } = yield* send(line, body)
    assert.strictEqual(status, 400, line)
    assert.include(JSON.stringify(json), "a direct write would skip")
  }
  assert.strictEqual((yield* send(`GET ${notes}`)).status, 200)
})
