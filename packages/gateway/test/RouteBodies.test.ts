/** The limit of a body without a Content-Length, for each way in which a route can read it. */
import { assert } from "@effect/vitest"
import { Effect, Layer, Stream } from "effect"
import { HttpRouter, HttpServerRequest, HttpServerResponse } from "effect/http"
import type { Readable } from "node:stream"
import { buffer } from "node:stream/consumers"
import { start, test, testBoth } from "./support.ts"

type Reader = (request: HttpServerRequest.HttpServerRequest) => Effect.Effect<unknown, unknown, any>

const readers: Record<string, Reader> = {
  text: ({ text }) => text,
  stream: ({ stream }) => Stream.runDrain(stream),
  ignoring: ({ stream }) => Effect.ignore(Stream.runDrain(stream)),
  multipart: ({ multipart }) => multipart,
  parts: ({ multipartStream }) =>
    Stream.runForEach(multipartStream, (part) =>
      part._tag === "File" ? Stream.runDrain(part.content) : Effect.void
    ),
  web: (request) =>
    Effect.flatMap(HttpServerRequest.toWeb(request), (web) => Effect.promise(() => web.text())),
  source: ({ source }) =>
    Effect.promise(() => buffer(source instanceof Request ? source.body! : (source as Readable)))
}

const routes = Layer.mergeAll(
  HttpRouter.add("POST", "/echo", ({ stream }) =>
    Effect.succeed(HttpServerResponse.stream(stream))
  ),
  ...Object.entries(readers).map(([name, read]) =>
    HttpRouter.add("POST", `/${name}`, (request) =>
      Effect.as(Effect.orDie(read(request)), HttpServerResponse.empty())
    )
  )
) as Layer.Layer<never, never, HttpRouter.HttpRouter>

const headers = {
  "transfer-encoding": "chunked",
  "content-type": "multipart/form-data; boundary=b"
}
const [head, tail] = [
  '--b\r\ncontent-disposition: form-data; name="f"; filename="f"\r\n\r\n',
  "\r\n--b--\r\n"
]
const form = (bytes: number) => head.padEnd(bytes - tail.length, "x") + tail

for (const bodyBytesMax of [100, 300_000])
  testBoth(`[GW84] a route reads at most ${bodyBytesMax} bytes of a chunked body`, function* (how) {
    const { refuses, send } = yield* start({ ...how, routes, limits: { bodyBytesMax } })
    for (const line of Object.keys(readers).map((name) => `POST /${name}`)) {
      assert.strictEqual((yield* send(line, form(bodyBytesMax), headers)).status, 204, line)
      for (const bytes of [bodyBytesMax + 1, 2_000_000])
        yield* refuses(413, "bodyBytesMax", line, form(bytes), headers)
    }
  })

testBoth(
  "[GW84] a response that has begun breaks off at the limit of its request",
  function* (how) {
    const { send } = yield* start({ ...how, routes, limits: { bodyBytesMax: 300_000 } })
    assert.strictEqual((yield* send("POST /echo", form(300_000), headers)).text, form(300_000))
    const ending = yield* Effect.exit(send("POST /echo", form(400_000), headers))
    assert.strictEqual(ending._tag, "Failure")
  }
)

test("[GW84] a connection serves its next request after a chunked body that was not read", function* () {
  const refusal = HttpRouter.add("POST", "/refuse", HttpServerResponse.empty({ status: 401 }))
  const { raw } = yield* start({ routes: refusal })
  const request = "POST /refuse HTTP/1.1\r\nhost: localhost\r\n"
  const socket = yield* raw(`${request}transfer-encoding: chunked\r\n\r\n`)
  const pieces = socket[Symbol.asyncIterator]()
  const status = Effect.promise(async () => String((await pieces.next()).value).slice(9, 12))
  assert.strictEqual(yield* status, "401")
  socket.write(`80000\r\n${"x".repeat(0x80000)}\r\n0\r\n\r\n${request}content-length: 0\r\n\r\n`)
  assert.strictEqual(yield* status, "401")
})
