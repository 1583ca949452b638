import { Overloaded } from "@distri/rpc/request/RpcError"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { once } from "node:events"
import { long } from "../../harness/tags.ts"
import { toProblem } from "../src/http/problem.ts"
import { UnsentResponses } from "../src/http/resources.ts"
import { bearer, byToken, eventually, Notes, poll, start, test, testBoth } from "./support.ts"

const notes = "/collections/notes"
const changes = `GET ${notes}/changes`

test("[GW2] a bad request gets a status, and problem JSON that names the cause", function* () {
  const { raw, refuses, send } = yield* start({ limits: { bodyBytesMax: 50_000 } })
  for (const line of ["POST /call/Buy", `POST ${notes}`]) {
    yield* refuses(413, "50000 bytes", line, "x".repeat(50_001))
    yield* refuses(413, "50000 bytes", line, "x".repeat(500_000), {
      "transfer-encoding": "chunked"
    })
    yield* refuses(400, "JSON", line, "{'item': 1")
    yield* refuses(400, "JSON", line)
    yield* refuses(400, "object", line, [])
    yield* refuses(400, "not text in UTF-8", line, Buffer.from("\ufeff{}", "utf16le"))
    yield* refuses(400, "", line, "[".repeat(20_000) + "]".repeat(20_000))
    yield* refuses(415, "Content-Encoding", line, {}, { "content-encoding": "gzip" })
  }
  yield* refuses(400, "item", "POST /call/Buy", { item: 1 })
  yield* refuses(400, "__proto__", `POST ${notes}`, '{"text":"","__proto__":{}}')
  yield* refuses(400, "2^53", `POST ${notes}`, '{"text":"","stars":9007199254740993}')
  for (const path of ["/", "/call/constructor", `${notes}/a/b`, "//"])
    yield* refuses(404, "no route", `GET ${path}`)
  yield* refuses(405, "takes POST", "GET /call/Buy")
  assert.strictEqual((yield* send(`DELETE ${notes}/`)).headers.allow, "GET, POST")
  for (const line of [`GET ${notes}`, changes]) {
    for (const filter of [
      "done",
      "1",
      "null",
      "[]",
      '{"$where":"1"}',
      '{"stars":{"$in":1}}',
      '{"due":"soon"}',
      '{"$or":[{"strs":1}]}',
      '{"stars":{"gt":1}}'
    ])
      yield* refuses(400, "FilterError", `${line}?filter=${filter}`)
    yield* refuses(400, "takes filter", `${line}?fliter={}`)
    yield* refuses(400, "twice", `${line}?filter={}&filter={}`)
  }
  for (const query of [
    "limit=0",
    "limit=1001",
    "limit=ten",
    "skip=-1",
    "sort=text:desc",
    "cursor=x",
    "consistency=best"
  ])
    yield* refuses(400, query.split("=")[0]!, `GET ${notes}?${query}`)
  yield* refuses(400, "takes none", `DELETE ${notes}/a?filter={}`)
  yield* refuses(400, "percent-encoded", `GET ${notes}/%ff`)
  yield* refuses(400, "If-Match", `DELETE ${notes}/a`, "", { "if-match": "new" })
  yield* refuses(400, "Request-Timeout", `GET ${notes}`, "", { "request-timeout": "soon" })
  yield* refuses(400, "ResumeInvalid", changes, "", { "last-event-id": "7" })
  yield* refuses(426, "GatewayClient", "GET /distri")
  yield* refuses(400, "Sec-WebSocket-Key", "GET /distri", "", {
    connection: "upgrade",
    upgrade: "websocket"
  })
  yield* refuses(417, "100-continue", `GET ${notes}`, "", { expect: "other" })
  yield* refuses(431, "bytes together", `GET /${"x".repeat(17_000)}`)
  const socket = yield* raw("GET /a b HTTP/1.1\r\n\r\n")
  assert.match(
    String(yield* Effect.promise(() => once(socket, "data"))),
    /^HTTP\/1.1 400 [^]*problem\+json/
  )
})

test("[GW2] input that would have no effect is refused, and changes nothing", function* () {
  const { refuses, send } = yield* start()
  const note = { _id: "a", text: "", stars: 0 }
  yield* send(`POST ${notes}`, note)
  const guard = '{"if":{"stars":1}}'
  for (const line of [`DELETE ${notes}/a`, `GET ${notes}`, changes])
    yield* refuses(400, "takes no body", line, guard, { "content-length": guard.length })
  yield* refuses(400, "strs", `PATCH ${notes}/a`, { if: { strs: { $ne: 0 } }, inc: { stars: 1 } })
  yield* refuses(400, "no operator", `PATCH ${notes}/a`, {})
  yield* refuses(400, "If-Match", `POST ${notes}`, { text: "" }, { "if-match": '"1"' })
  assert.deepStrictEqual((yield* send(`GET ${notes}`)).json.documents, [note])

  const bytes = { "content-type": "Application/Octet-Stream; charset=binary" }
  yield* refuses(400, "query parameter", "POST /call/Echo?timeout=1", "", bytes)
  yield* refuses(400, "Content-Type", "POST /call/Echo?param=a")
  assert.strictEqual((yield* send("POST /call/Echo?param=a", "", bytes)).status, 200)
})

it("Retry-After has the wait that an overloaded node asks for", () => {
  const { headers, status } = toProblem(new Overloaded({ reason: "queue", retryAfterMs: 4200 }))
  assert.deepStrictEqual([status, headers["retry-after"]], [503, "5"])
})

long(testBoth)(
  "[GW7] streams over the limit are refused, the others get each change, and closed ones make room",
  function* (how) {
    const { client, events, open, refuses, send } = yield* start({
      ...how,
      ...byToken,
      limits: { streamsMax: 100 }
    })
    // One user alone gets only a share of them (FA22).
    const users = Array.from({ length: 100 }, (_, at) => bearer(`user-${at}`))
    const ada = bearer("ada")
    yield* Effect.scoped(
      Effect.gen(function* () {
        const streams = yield* Effect.forEach(users, (user) => events(changes, undefined, user), {
          concurrency: 50
        })
        yield* refuses(503, "streamsMax", changes, undefined, ada)
        assert.strictEqual((yield* send(`GET ${notes}`, undefined, ada)).status, 200)
        yield* client.collection(Notes).add({ _id: "a", text: "" })
        for (const next of streams)
          yield* Effect.repeat(next, { until: ({ data }) => data?.id === "a" })
      })
    )
    yield* poll(
      Effect.scoped(open(changes, undefined, ada)),
      ({ statusCode }) => statusCode === 200
    )
  }
)

test("[GW7] requests and their bodies are limited in total, also on one pipelined connection", function* () {
  const origin = "https://app.example"
  const { handlers, raw, refuses, send } = yield* start({
    origins: [origin],
    limits: { requestsMax: 3, bodyBytesMax: 10, bufferBytesMax: 15 }
  })
  const held = yield* Effect.forkChild(send("POST /call/Hold", "0123456789"))
  yield* eventually(() => handlers.running === 1)
  yield* refuses(503, "bufferBytesMax", "POST /call/Echo", "0123456789")
  const socket = yield* raw(
    "POST /call/Hold HTTP/1.1\r\nHost: localhost\r\nRequest-Timeout: 10m\r\n\r\n".repeat(2)
  )
  yield* eventually(() => handlers.running === 3)
  yield* refuses(503, "requestsMax", "POST /call/Echo")
  const { headers } = yield* send("POST /call/Echo", "", { origin })
  assert.include(headers, { "access-control-allow-origin": origin, "retry-after": "1" })
  assert.strictEqual((yield* send("GET /health/live")).status, 200)
  socket.destroy()
  yield* Fiber.interrupt(held)
  yield* eventually(() => handlers.running === 0)
  assert.strictEqual((yield* send("POST /call/Echo", "0123456789")).status, 200)
})

testBoth(
  "[GW7] a client that stops reading is disconnected, and its stream ends on the node",
  function* (how) {
    const { handlers, open } = yield* start({ ...how, shorten: "30 seconds" })
    yield* open("POST /call/Flood", "", { "request-timeout": "10m" })
    yield* eventually(() => handlers.running === 0)
  }
)

it("[GW7] over the limit of unsent bytes, the clients that have waited longest are disconnected", () => {
  const unsent = new UnsentResponses(100)
  const disconnected: Array<number> = []
  const add = (bytes: number) => {
    const response = { bytes, disconnect: () => void disconnected.push(bytes) }
    unsent.add(response)
    return response
  }
  unsent.delete(add(90))
  const [oldest] = [40, 35, 25, 30].map(add)
  assert.deepStrictEqual(disconnected, [40])
  unsent.delete(oldest!)
  add(11)
  assert.deepStrictEqual(disconnected, [40, 35])
})
