import { Client } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Fiber, Latch, Layer, Stream } from "effect"
import * as HttpRouter from "effect/http/HttpRouter"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import { once } from "node:events"
import * as GatewayClient from "../src/GatewayClient.ts"
import { localTarget } from "../src/http/deployment.ts"
import { Inspect, poll, start, startGateway, startNode, test } from "./support.ts"

const upgrade = { connection: "upgrade", upgrade: "websocket" }
const changes = "GET /collections/notes/changes"

it.each([
  ["/api/docs?a", "/docs?a"],
  ["/api?a", "/?a"],
  ["/apiary", "/apiary"],
  ["/docs", "/docs"],
  ["http://example.com:80/api/docs", "/docs"]
])("under /api, the target %s is %s", (target, expected) =>
  assert.strictEqual(localTarget(target, "/api"), expected)
)

test("under a path prefix, Location, OpenAPI and the WebSocket keep it", function* () {
  const { send, url } = yield* start({ authenticate: "anyone", basePath: "/api/" })
  const { headers } = yield* send("POST /collections/notes", { _id: "a", text: "" })
  assert.include(headers, { location: "/api/collections/notes/a", "keep-alive": "timeout=620" })
  assert.strictEqual((yield* send(`GET ${headers.location}`)).status, 200)
  const [server] = (yield* send("GET /api/openapi.json")).json.servers
  assert.strictEqual(new URL(server.url, `${url}/api/openapi.json`).pathname, "/api/")
  const page = yield* Layer.build(GatewayClient.layer({ url: `${url}/api/?v=1` }))
  yield* Context.get(page, Client).call(Inspect, undefined)
})

test("[GW80] without a login, a forwarded request is refused unless the gateway is public", function* () {
  const local = yield* start({ proxyHeader: "CF-Connecting-IP" })
  const open = yield* start({ authenticate: "anyone" })
  const names = ["x-forwarded-for", "forwarded", "x-real-ip", "x-forwarded-proto", "via"]
  for (const name of [...names, "cf-connecting-ip"]) {
    const headers = { [name]: "192.0.2.1" }
    for (const line of ["POST /call/Inspect", "GET /collections/notes", "GET /docs"]) {
      yield* local.refuses(403, 'authenticate: "anyone"', line, "", headers)
      assert.strictEqual((yield* open.send(line, "", headers)).status, 200)
    }
    yield* local.refuses(403, "has no login", "GET /distri", "", { ...upgrade, ...headers })
    assert.strictEqual((yield* local.send("GET /health/live", "", headers)).status, 200)
  }
  const socket = yield* local.raw("GET /collections/notes HTTP/1.0\r\nHost: localhost\r\n\r\n")
  assert.match(String(yield* Effect.promise(() => once(socket, "data"))), /^HTTP\/1.1 403/)
  assert.strictEqual((yield* local.send("GET /collections/notes")).status, 200)
})

test("[GW2] a form is refused, with the cure", function* () {
  const form = { "content-type": "multipart/form-data; boundary=x" }
  yield* (yield* start()).refuses(415, "--data-binary", "POST /call/Echo", "--x--", form)
})

test("[GW16] to an EventSource, a failure that may pass is an event, and any other a status", function* () {
  const { events, open, refuses } = yield* start({ limits: { streamsMax: 1 } })
  const eventSource = { accept: "text/event-stream" }
  yield* refuses(400, "FilterError", `${changes}?filter=1`, "", eventSource)
  assert.include((yield* open(changes)).headers["cache-control"], "no-transform")
  const { data, event } = yield* yield* events(changes, "", eventSource)
  assert.deepEqual([event, data.status], ["problem", 503])
})

const watch = ({ progress }: { readonly progress?: boolean }) =>
  Stream.map(Stream.fromArray(progress ? ["a", "b"] : ["a"]), (token) => ({
    kind: "ready",
    token
  }))

test("[GW16] a quiet stream sends its newest position as an id without an event", function* () {
  const { client } = yield* startNode
  const { send } = yield* startGateway({
    ...client,
    collection: () => ({ watch, operations: {} }) as never
  })
  assert.strictEqual(
    (yield* send(changes)).text,
    'id: a\ndata: {"kind":"ready","token":"a"}\n\nid: b\n\n'
  )
})

test("[GW9] a gateway that stops is not ready, but serves for its stopDelay", function* () {
  const delay = Latch.makeUnsafe(false)
  const time = "7 seconds"
  const { send, stop } = yield* start({ stopDelay: time, hold: { time, until: delay.await } })
  const stopping = yield* Effect.forkChild(stop, { startImmediately: true })
  const [ready, read] = yield* Effect.all(
    [send("GET /health/ready"), send("GET /collections/notes")],
    { concurrency: 2 }
  )
  assert.deepEqual([ready.json.detail, read.status], ["the gateway is shutting down", 200])
  yield* delay.open
  yield* Fiber.join(stopping)
})

test("[GW9] a gateway that stops answers a running request of the program's own route", function* () {
  const [started, finish] = [Latch.makeUnsafe(false), Latch.makeUnsafe(false)]
  const slow = Effect.as(Effect.andThen(started.open, finish.await), HttpServerResponse.text("ok"))
  const { send, stop } = yield* start({ routes: HttpRouter.add("GET", "/slow", slow) })
  const request = yield* Effect.forkChild(send("GET /slow"))
  yield* started.await
  const stopping = yield* Effect.forkChild(stop, { startImmediately: true })
  yield* poll(Effect.isSuccess(send("GET /health/live")), (isOpen) => !isOpen)
  yield* finish.open
  assert.strictEqual((yield* Fiber.join(request)).status, 200)
  yield* Fiber.join(stopping)
})

for (const path of ["/health/live", "/own"])
  test(`[GW9] after its port has closed, a gateway answers ${path} on an idle connection, and closes that`, function* () {
    const { raw, send, stop } = yield* start({
      routes: HttpRouter.add(
        "GET",
        "/own",
        Effect.as(Effect.yieldNow, HttpServerResponse.text("ok"))
      ),
      hold: { time: "1 second", until: Effect.never }
    })
    const request = `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`
    const socket = yield* raw(request)
    const reply = Effect.map(
      Effect.promise(() => once(socket, "data")),
      String
    )
    yield* reply
    const stopping = yield* Effect.forkChild(stop)
    yield* poll(Effect.isSuccess(send("GET /health/live")), (isOpen) => !isOpen)
    socket.write(request)
    const text = yield* reply
    socket.destroy()
    assert.match(text, /^HTTP\/1.1 200[^]*connection: close/i)
    yield* Fiber.join(stopping)
  })
