import { assert } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { eventually, start, test, testBoth } from "./support.ts"

test("a service takes and returns JSON, bytes or nothing, as it is defined", function* () {
  const { handlers, send } = yield* start()
  const bought = { item: "thé", at: "1970-01-01T00:00:00.000Z" }
  // The last two are what `curl -d` and `curl --http2` send.
  for (const headers of [
    {},
    { "content-type": "application/x-www-form-urlencoded" },
    { connection: "upgrade", upgrade: "h2c" }
  ])
    assert.deepStrictEqual(
      (yield* send("POST /call/Buy", '\ufeff{"item":"thé"}', headers)).json,
      bought
    )
  const bytes = Buffer.alloc(1024 * 1024, "\0\xffab\n", "latin1")
  const echoed = yield* send("POST /call/Echo", bytes)
  assert.isTrue(echoed.bytes.equals(bytes))
  assert.include(echoed.headers, {
    "content-type": "application/octet-stream",
    "x-content-type-options": "nosniff"
  })
  yield* handlers.gate.open
  assert.strictEqual((yield* send("POST /call/Hold")).status, 204)
})

testBoth(
  "[GW2] a typed error has its status and its fields, and a defect keeps its cause",
  function* (how) {
    const { refuses, send } = yield* start(how)
    assert.deepInclude((yield* send("POST /call/Buy", { item: "lamp" })).json, {
      status: 422,
      code: "SoldOut",
      error: { _tag: "SoldOut", item: "lamp" }
    })
    yield* refuses(402, "pay first", "POST /call/Buy", { item: "gold" })
    yield* refuses(500, "its log has the cause", "POST /call/Buy", { item: "bug" })
    yield* refuses(502, "no node offers it", "POST /call/Absent")
    yield* refuses(501, "WebSocket", "POST /call/Sum")
  }
)

testBoth(
  "the handler gets the deadline of the header, and is interrupted when the client leaves",
  function* (how) {
    const { handlers, refuses, send } = yield* start(how)
    for (const timeout of ["300", "300s", "5m", "300000ms"])
      assert.closeTo(
        (yield* send("POST /call/Inspect", "", { "request-timeout": timeout })).json.leftMs,
        270_000,
        31_000
      )
    const held = yield* Effect.forkChild(send("POST /call/Hold", "", { "request-timeout": "10m" }))
    yield* eventually(() => handlers.running === 1)
    yield* Fiber.interrupt(held)
    yield* eventually(() => handlers.running === 0)
    yield* refuses(504, "DeadlineExceeded", "POST /call/Hold", "", { "request-timeout": "50ms" })
  }
)

testBoth("a stream of items ends with an event that tells success from failure", function* (how) {
  const { send } = yield* start(how)
  assert.strictEqual(
    (yield* send("POST /call/Count", 2)).text,
    "data: 1\n\ndata: 2\n\nevent: end\ndata: null\n\n"
  )
  assert.match(
    (yield* send("POST /call/Count", 1)).text,
    /^data: 1\n\nevent: problem\ndata: .*"code":"SoldOut".*\n\n$/
  )
})

testBoth("the program's own routes serve the other paths, behind the same checks", function* (how) {
  const { refuses, send } = yield* start({
    ...how,
    routes: HttpRouter.add("POST", "/login", HttpServerResponse.text("welcome")),
    limits: { bodyBytesMax: 3 }
  })
  assert.strictEqual((yield* send("POST /login")).text, "welcome")
  yield* refuses(404, "no route", "GET /other")
  yield* refuses(413, "bodyBytesMax", "POST /login", "four")
  yield* refuses(403, "origins", "POST /login", "", { origin: "https://other.example" })
})

testBoth(
  "[GW9] a gateway that stops answers its running requests, and ends its streams",
  function* (how) {
    const { events, handlers, send, stop } = yield* start(how)
    const next = yield* events("GET /collections/notes/changes")
    yield* next
    const held = yield* Effect.forkChild(send("POST /call/Hold"))
    yield* eventually(() => handlers.running === 1)
    const stopping = yield* Effect.forkChild(stop)
    assert.include((yield* next).data.detail, "shutting down")
    yield* handlers.gate.open
    const { headers, status } = yield* Fiber.join(held)
    assert.deepStrictEqual(
      [status, headers.connection],
      [204, how.isMounted ? "keep-alive" : "close"]
    )
    yield* Fiber.join(stopping)
  }
)
