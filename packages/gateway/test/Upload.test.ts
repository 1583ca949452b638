import { Client, CloudNode, Mutation, Service } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Validator } from "@seriousme/openapi-schema-validator"
import { Context, Effect, Exit, Latch, Layer, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { once } from "node:events"
import { long } from "../../harness/tags.ts"
import { Gateway } from "../src/index.ts"
import { Form } from "../src/http/form.ts"
import { headersOf } from "../src/routes/download.ts"
import { bearer, byToken, eventually, SoldOut, startGateway, test, testBoth } from "./support.ts"

const bytesMax = 2_500_000
class Store extends Service.make("Store", {
  http: "PUT /albums/:album",
  payload: Schema.Struct({
    album: Schema.Int,
    caption: Schema.optional(Schema.String),
    place: Schema.optional(Schema.Struct({ town: Schema.String })),
    picture: Service.file({ bytesMax })
  }),
  success: Schema.Json
}) {}
/** Reads only while `gate` is open. */
class Slow extends Service.make("Slow", { payload: Service.file(), success: Schema.Int }) {}
class Show extends Service.make("Show", {
  http: "GET /show",
  payload: Schema.Struct({ type: Schema.String }),
  success: Service.FilePart,
  error: SoldOut,
  stream: true
}) {}
const Files = RpcGroup.make(Store, Slow, Show)

const utf8 = (text: string) => new TextEncoder().encode(text)
const sizeOf = (bytes: Stream.Stream<Uint8Array>) =>
  Stream.runSum(Stream.map(bytes, ({ length }) => length))

const startCloud = Effect.gen(function* () {
  const state = { running: 0, completed: 0, gate: Latch.makeUnsafe(true) }
  const read = (bytes: Stream.Stream<Uint8Array>) =>
    Effect.suspend(() => (state.running++, sizeOf(Stream.tap(bytes, () => state.gate.await)))).pipe(
      Effect.onExit((exit) =>
        Effect.sync(() => (state.running--, (state.completed += Number(Exit.isSuccess(exit)))))
      )
    )
  const handlers = Files.toLayer({
    Store: ({ picture: { bytes, name, type }, ...fields }) =>
      Effect.map(read(bytes), (size) =>
        JSON.parse(JSON.stringify({ ...fields, name, type, size }))
      ),
    Slow: ({ bytes }) => read(bytes),
    Show: ({ type }) =>
      Stream.concat(
        Stream.make({ type, name: "ü.x" }),
        type === "none" ? Stream.fail(new SoldOut({ item: type })) : Stream.make(utf8("<b>"))
      )
  })
  const node = Layer.provide(CloudNode.layer(Files, { listen: "127.0.0.1:0" }), handlers)
  const seeds = [Context.get(yield* Layer.build(node), CloudNode).address]
  return { state, client: Context.get(yield* Layer.build(Client.layer({ seeds })), Client) }
})

const start = Effect.fnUntraced(function* (options?: Parameters<typeof startGateway>[1]) {
  const cloud = yield* startCloud
  return { ...cloud, ...(yield* startGateway(cloud.client, { services: Files, ...options })) }
})

const formType = { "content-type": "multipart/form-data; boundary=B" }
const part = (name: string, value: string, more = "") =>
  `--B\r\nContent-Disposition: form-data; name="${name}"${more}\r\n\r\n${value}\r\n`
const file = (value = "abc", filename = "a.png", name = "picture") =>
  part(name, value, `; filename="${filename}"\r\nContent-Type: image/png`)
const named = (value: string) => ({ "content-disposition": `attachment; ${value}` })
const form = (...parts: Array<string>) => [`${parts.join("")}--B--\r\n`, formType] as const

long(testBoth)(
  "[GW32] a form or a raw body reaches the handler with its name and type",
  function* (how) {
    const { send, url } = yield* start(how)
    const data = new FormData()
    data.append("album", "7")
    data.append("caption", "thé")
    data.append("place", '{"town":"Oslo"}')
    data.append(
      "picture",
      new File([new Uint8Array(bytesMax)], '写真 "1".png', { type: "image/png" })
    )
    data.append("submit", "Send")
    const response = yield* Effect.promise(() =>
      fetch(`${url}/call/Store`, { method: "POST", body: data })
    )
    assert.deepStrictEqual(yield* Effect.promise(() => response.json()), {
      album: 7,
      caption: "thé",
      place: { town: "Oslo" },
      name: '写真 "1".png',
      type: "image/png",
      size: bytesMax
    })
    const bytes = "application/octet-stream"
    for (const [[body, headers], name, type, size] of [
      [form(file("")), "a.png", "image/png", 0],
      [form(file("abc", "../../etc/passwd"), file("", "", "other")), "passwd", "image/png", 3],
      [form(file("abc", "C:\\photos\\a\u202e.png")), "a.png", "image/png", 3],
      [form(file("abc", "..")), "", "image/png", 3],
      [["abc", { "content-type": "Text/CSV; charset=utf-8" }], "", "text/csv;charset=utf-8", 3],
      [["abc", { "content-type": "application/x-www-form-urlencoded" }], "", bytes, 3],
      [["abc", {}], "", bytes, 3],
      [["", named("filename*=UTF-8''a%2F%C3%BC.txt")], "ü.txt", bytes, 0],
      // Node.js sends this name in UTF-8 before a body of text, and in Latin-1 before bytes.
      [["abc", named('filename="\xc3\xbc b.txt"')], "ü b.txt", bytes, 3]
    ] as const)
      assert.deepStrictEqual((yield* send("PUT /albums/1?caption=hi", body, headers)).json, {
        album: 1,
        caption: "hi",
        name,
        type,
        size
      })
    const latin1 = yield* send(
      "PUT /albums/1?caption=hi",
      utf8("abc"),
      named('filename="\xc3\xbc.txt"')
    )
    assert.strictEqual(latin1.status, 400)
    assert.include(latin1.json.detail, "filename*=UTF-8''")
  }
)

long(testBoth)(
  "[GW33] a wrong upload is refused with its cause, and never looks complete",
  function* (how) {
    const { refuses, state } = yield* start({ ...how, limits: { bodyBytesMax: 1000 } })
    const large = "x".repeat(300_000)
    for (const [status, words, ...request] of [
      [400, '"caption" follows the file', ...form(file(large), part("caption", "late"))],
      [400, "second file", ...form(file(large), file())],
      [400, 'no file in "picture"', ...form(part("caption", "hi"))],
      [400, 'no file in "picture"', ...form(file("", ""))],
      [400, 'it belongs in "picture"', ...form(file("abc", "a.png", "photo"))],
      [400, "has text in", ...form(part("picture", "a.png"))],
      [400, "place takes JSON", ...form(part("place", "Oslo"), file())],
      [400, "before its last boundary", file(large), formType],
      [400, "invalid headers", ...form("--B\r\nno header\r\n\r\n\r\n")],
      [400, "no boundary", file(), { "content-type": "multipart/form-data" }],
      [400, "has no file", ""],
      [413, "bodyBytesMax", ...form(part("other", "x".repeat(2000)), file())],
      [413, `${bytesMax} bytes`, "", { "content-length": bytesMax + 1 }],
      [413, `${bytesMax} bytes`, new Uint8Array(bytesMax + 1), { "transfer-encoding": "chunked" }],
      [413, `${bytesMax} bytes`, ...form(file("x".repeat(bytesMax + 1)))],
      [
        415,
        "enctype",
        "picture=a.png",
        { "content-type": "application/x-www-form-urlencoded", accept: "text/html" }
      ],
      [415, "Content-Encoding", "abc", { "content-encoding": "gzip" }]
    ] as const)
      yield* refuses(status, words, "PUT /albums/1", request[0], request[1])
    yield* refuses(
      400,
      "put the file last",
      "POST /call/Store",
      ...form(file(large), part("album", "1"))
    )
    yield* eventually(() => state.running === 0)
    assert.strictEqual(state.completed, 0)
  }
)

const head = (more = "") =>
  `POST /call/Slow HTTP/1.1\r\nHost: localhost\r\nContent-Type: a/b\r\nContent-Length: 90000000\r\n${more}\r\n`

testBoth("[GW33] a client that leaves or falls silent interrupts the handler", function* (how) {
  const silence = Latch.makeUnsafe(false)
  const { raw, state } = yield* start({
    ...how,
    hold: { time: "30 seconds", until: silence.await }
  })
  const leaving = yield* raw(`${head()}abc`)
  yield* eventually(() => state.running === 1)
  leaving.destroy()
  yield* eventually(() => state.running === 0)
  const answer = once(yield* raw(`${head()}abc`), "data")
  yield* eventually(() => state.running === 1)
  yield* silence.open
  assert.include(String(yield* Effect.promise(() => answer)), "HTTP/1.1 408")
  yield* eventually(() => state.running === 0)
  assert.strictEqual(state.completed, 0)
})

test("[GW32] the login is checked before the body is asked for", function* () {
  const { raw } = yield* start(byToken)
  for (const [login, status] of [
    ["", 401],
    [`Authorization: ${bearer("ada").authorization}\r\n`, 100]
  ]) {
    const socket = yield* raw(head(`Expect: 100-continue\r\n${login}`))
    assert.include(String(yield* Effect.promise(() => once(socket, "data"))), `HTTP/1.1 ${status}`)
  }
})

/** Lets the event loop turn until `progress` has stood still for a while. */
const untilStill = (progress: () => number) =>
  Effect.promise(async () => {
    for (let quiet = 0, last = -1; quiet < 300; last = progress(), await new Promise(setImmediate))
      quiet = last === progress() && last > 0 ? quiet + 1 : 0
  })

long(test)("[GW32] a handler that does not read holds back the client", function* () {
  const { client, raw, state } = yield* start()
  yield* state.gate.close
  const chunk = new Uint8Array(65_536)
  let sent = 0
  const socket = yield* raw(head())
  const write = () =>
    void (sent < 80e6 && socket.write(chunk, () => ((sent += chunk.length), write())))
  write()
  yield* eventually(() => state.running === 1)
  yield* untilStill(() => sent)
  assert.isBelow(sent, 40e6)

  const { fetch } = yield* Gateway.handler({ services: Files, authenticate: "anyone" }).pipe(
    Effect.provide(Layer.succeed(Client, client))
  )
  let pulled = 0
  const body = new ReadableStream({
    pull: (each) => (++pulled > 200 ? each.close() : each.enqueue(chunk))
  })
  const response = fetch(
    new Request("http://localhost/call/Slow", { method: "POST", body, duplex: "half" })
  )
  yield* eventually(() => state.running === 2)
  yield* untilStill(() => pulled)
  assert.isBelow(pulled, 40)
  socket.destroy()
  yield* state.gate.open
  assert.strictEqual(yield* Effect.promise(async () => (await response).json()), 200 * chunk.length)
})

long(test)(
  "[GW32] a typed client and a page upload a File or a stream, within the same limit",
  function* () {
    const { client, connect, state } = yield* start()
    for (const { upload } of [client, yield* connect()]) {
      const picture = new File([new Uint8Array(bytesMax)], "dir/a.png", { type: "image/png" })
      assert.deepStrictEqual(yield* upload(Store, { album: 1, picture }), {
        album: 1,
        name: "a.png",
        type: "image/png",
        size: bytesMax
      })
      assert.strictEqual(yield* upload(Slow, new Blob([])), 0)
      const bytes = Stream.make(new Uint8Array(bytesMax + 1))
      const excess = upload(Store, { album: 1, picture: { name: "", type: "", bytes } })
      assert.strictEqual((yield* Effect.flip(excess))._tag, "BodyTooLarge")
      const failing = upload(Slow, {
        name: "",
        type: "",
        bytes: Stream.concat(bytes, Stream.fail(7))
      })
      assert.strictEqual(yield* Effect.flip(failing), 7)
      const text = upload(Store, { album: 1, picture: "a.png" as never })
      assert.include(String(yield* Effect.flip(text)), "picture has to be a File")
    }
    assert.strictEqual(state.completed, 4)
  }
)

it("[GW32] a form is read alike, wherever its chunks end", () => {
  const content = "a\r\n--\r\n-B\r\r\n"
  const body = utf8(`preamble\r\n${form(part("caption", "thé"), file(content, "ü"))[0]}epilogue`)
  for (let size = 1; size <= body.length; size++) {
    const reader = new Form(formType["content-type"], "picture", () => true)
    for (let at = 0; at < body.length; at += size) reader.write(body.subarray(at, at + size))
    reader.end()
    assert.deepStrictEqual(
      [
        reader.problem,
        new Map(reader.fields).get("caption"),
        reader.file,
        String(Buffer.concat(reader.chunks))
      ],
      [undefined, "thé", { name: "ü", type: "image/png" }, content],
      `chunks of ${size}`
    )
  }
})

test("[GW34] a file is served with its type, and none can run as a page or a script", function* () {
  const { refuses, send } = yield* start()
  const { headers, text } = yield* send("GET /show?type=image/png")
  assert.strictEqual(text, "<b>")
  assert.include(headers, {
    "content-type": "image/png",
    "content-disposition": "inline; filename*=UTF-8''%C3%BC.x",
    "content-security-policy": "sandbox",
    "x-content-type-options": "nosniff"
  })
  yield* refuses(422, "SoldOut", "GET /show?type=none")
  const kept = ["text/html", "image/svg+xml", "application/xhtml+xml", "application/pdf"]
  const replaced = ["text/JavaScript", "text/css", "image/png,text/html", "image/png\r\nA: b", ""]
  for (const type of [...kept, ...replaced])
    assert.include(headersOf({ type }), {
      "content-type": kept.includes(type) ? type : "application/octet-stream",
      "content-disposition": "attachment"
    })
})

test("[GW11] OpenAPI describes a form, a raw body and a download", function* () {
  const { json } = yield* (yield* start()).send("GET /openapi.json")
  assert.isTrue((yield* Effect.promise(() => new Validator().validate(json))).valid)
  const { requestBody, responses } = json.paths["/albums/{album}"].put
  const { properties, required } = requestBody.content["multipart/form-data"].schema
  assert.deepStrictEqual(
    [Object.keys(properties), required, properties.picture.format, "413" in responses],
    [["caption", "place", "picture"], ["picture"], "binary", true]
  )
  assert.hasAllKeys(requestBody.content, ["multipart/form-data", "application/octet-stream"])
  assert.hasAllKeys(json.paths["/call/Store"].post.requestBody.content, ["multipart/form-data"])
  assert.hasAllKeys(json.paths["/show"].get.responses[200].content, ["*/*"])
})

test("a file in a place where it cannot work is refused at the start", function* () {
  const { client } = yield* startCloud
  const one = Service.file()
  assert.throws(() => Service.file({ maxSize: 1 } as never), "bytesMax")
  assert.throws(() => Mutation.make("Keep", { payload: Schema.Struct({ one }) }), "Service.make")
  for (const [words, options] of [
    ["one stream or file", { payload: Schema.Struct({ one, two: one }) }],
    ["one stream or file", { payload: Schema.Struct({ one: Schema.optionalKey(one) }) }],
    ["no body for its file", { payload: one, http: "GET /file" }]
  ] as const) {
    const services = [Service.make("Wrong", options as never)]
    assert.include(String(yield* Effect.exit(startGateway(client, { services }))), words)
  }
})
