import { Client, CloudNode, Service } from "@distri/core"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Schema, Stream } from "effect"
import { HttpRouter, HttpServerRequest, HttpServerResponse } from "effect/http"
import { RpcGroup } from "effect/rpc"
import { once } from "node:events"
import { Readable } from "node:stream"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { Gateway } from "../src/index.ts"
import { Buy, Echo, eventually, Flood, Hold, Platform, start, startNode, test } from "./support.ts"

const post = (path: string, init?: RequestInit) =>
  new Request(`https://localhost${path}`, { method: "POST", duplex: "half", ...init })

const startHandler = Effect.fnUntraced(function* (options = {}) {
  const { client, handlers } = yield* startNode
  const { fetch } = yield* Gateway.handler({
    services: [Buy, Echo, Flood, Hold],
    authenticate: "anyone",
    ...options
  }).pipe(Effect.provide(Layer.succeed(Client, client)))
  return { handlers, send: (request: Request) => Effect.promise(() => fetch(request)) }
})

test("[GW30] a visitor who leaves at the end of a file does not end the process", function* () {
  const file = new Readable({ read: () => {} })
  file.push("all")
  const routes = HttpRouter.add("GET", "/file", HttpServerResponse.raw(file))
  const { body } = yield* (yield* startHandler({ routes })).send(
    new Request("https://localhost/file")
  )
  const reader = body!.getReader()
  assert.lengthOf((yield* Effect.promise(() => reader.read())).value, 3)
  void reader.read()
  yield* Effect.promise(() => new Promise(setImmediate).then(() => reader.cancel()))
  // The test runner reports an uncaught error.
  file.push(null)
  yield* Effect.promise(() => once(file, "close"))
})

it("[GW31] a mounted gateway needs a login, and refuses the options of a socket", () => {
  assert.throws(() => Gateway.mount({ services: [Buy] }), "give it the option authenticate")
  const wrong = { listen: "127.0.0.1:80", tls: {}, keepAliveTimeout: 1, stopDelay: 0, autorize: 1 }
  for (const [name, value] of Object.entries(wrong))
    assert.throws(() => Gateway.mount({ authenticate: "anyone", [name]: value }), `"${name}"`)
  assert.throws(() => Gateway.mount({ authenticate: "anyone" }, { seed: [] } as never), '"seeds"')
})

it("[GW31] it connects at its first request, tries a failed start again, and closes", async () => {
  class Shout extends Service.make("Shout", { payload: Schema.String, success: Schema.String }) {}
  const node = CloudNode.layer(RpcGroup.make(Shout), { listen: "127.0.0.1:0" }).pipe(
    Layer.provide(Shout.toLayer((text) => Effect.succeed(text.toUpperCase())))
  )
  const log: Array<string> = []
  const client = Layer.unwrap(
    Effect.gen(function* () {
      log.push("start")
      yield* Effect.addFinalizer(() => Effect.sync(() => log.push("stop")))
      if (log.length === 1) return yield* Effect.fail(new Error("not yet"))
      return Client.layer({ seeds: [Context.get(yield* Layer.build(node), CloudNode).address] })
    })
  )
  const { close, fetch } = Gateway.mount(
    { services: [Shout], authenticate: "anyone", basePath: "/api" },
    Layer.provide(client, Platform)
  )
  const shout = () => fetch(post("/api/call/Shout", { body: '"hi"' }))
  assert.deepStrictEqual(log, [])
  assert.include(await shout().then(String, String), "not yet")
  for (const response of await Promise.all([shout(), shout()]))
    assert.strictEqual(await response.json(), "HI")
  await close()
  assert.deepStrictEqual(log, ["start", "stop", "start", "stop"])
  assert.strictEqual((await shout()).status, 503)
})

it.live("it reaches the nodes of its option seeds", () =>
  Effect.gen(function* () {
    const node = CloudNode.layer(RpcGroup.make(Echo), { listen: "127.0.0.1:0" })
    const built = yield* Layer.build(Layer.provide(node, Echo.toLayer(Effect.succeed)))
    const seeds = [Context.get(built, CloudNode).address]
    const text = yield* Effect.promise(async () => {
      const gateway = Gateway.mount({ services: [Echo], authenticate: "anyone" }, { seeds })
      const response = await gateway.fetch(post("/call/Echo", { body: "hi" }))
      await gateway[Symbol.asyncDispose]()
      return response.text()
    })
    assert.strictEqual(text, "hi")
  }).pipe(Effect.scoped, Effect.provide([Platform, DistriNode.layer]))
)

test("[GW30] an aborted request, or a cancelled response, interrupts its handler", function* () {
  const { handlers, send } = yield* startHandler()
  const controller = new AbortController()
  const held = yield* Effect.forkChild(send(post("/call/Hold", { signal: controller.signal })))
  yield* eventually(() => handlers.running === 1)
  controller.abort()
  yield* Fiber.join(held)
  yield* eventually(() => handlers.running === 0)
  const { body } = yield* send(post("/call/Flood"))
  assert.strictEqual(handlers.running, 1)
  yield* Effect.promise(() => body!.cancel())
  yield* eventually(() => handlers.running === 0)
})

test("a page of http may not use a gateway that is reached by https", function* () {
  const { send } = yield* startHandler()
  const statusFor = (origin: string) =>
    Effect.map(send(post("/call/Echo", { headers: { origin } })), ({ status }) => status)
  assert.deepStrictEqual(
    [yield* statusFor("https://localhost"), yield* statusFor("http://localhost")],
    [200, 403]
  )
})

long(simulated)("[GW30] in simulated time, a client that stops reading or sending is cut off", () =>
  Effect.gen(function* () {
    const { handlers, send } = yield* startHandler()
    const flood = yield* send(post("/call/Flood"))
    yield* Effect.sleep("29 seconds")
    assert.strictEqual(handlers.running, 1)
    yield* Effect.sleep("2 seconds")
    assert.strictEqual(handlers.running, 0)
    assert.include(yield* Effect.promise(() => flood.text().catch(String)), "broke off")
    assert.strictEqual(
      (yield* send(post("/call/Echo", { body: new ReadableStream() }))).status,
      408
    )
  }).pipe(Effect.scoped, Effect.provide(Platform))
)

test("[GW30] own routes keep their cookies, streams, CORS and limit under a basePath", function* () {
  let isStreaming = false
  const ticks = Stream.concat(Stream.make(Uint8Array.of(65, 10, 10)), Stream.never).pipe(
    Stream.onStart(Effect.sync(() => (isStreaming = true))),
    Stream.ensuring(Effect.sync(() => (isStreaming = false)))
  )
  const login = Effect.gen(function* () {
    const text = yield* (yield* HttpServerRequest.HttpServerRequest).text
    return yield* HttpServerResponse.setCookies(HttpServerResponse.text(text), [
      ["a", "1"],
      ["b", "2"]
    ])
  })
  const origin = "https://app.example"
  const { open, send } = yield* start({
    isMounted: true,
    basePath: "/api",
    origins: [origin],
    limits: { bodyBytesMax: 3 },
    routes: Layer.merge(
      HttpRouter.add("POST", "/login", Effect.orDie(login)),
      HttpRouter.add("GET", "/ticks", HttpServerResponse.stream(ticks))
    )
  })
  const { headers, text } = yield* send("POST /api/login", "ada", { origin })
  assert.deepStrictEqual(
    [text, headers["set-cookie"], headers["access-control-allow-origin"]],
    ["ada", ["a=1", "b=2"], origin]
  )
  const chunked = { "transfer-encoding": "chunked" }
  assert.isAtLeast((yield* send("POST /api/login", "four", chunked)).status!, 400)
  yield* Effect.scoped(
    Effect.andThen(
      open("GET /api/ticks"),
      eventually(() => isStreaming)
    )
  )
  yield* eventually(() => !isStreaming)
})

test("[GW30] a page reaches a mounted gateway over the upgrade of its server", function* () {
  const { connect, refuses } = yield* start({ isMounted: true })
  assert.strictEqual((yield* (yield* connect()).call(Buy, { item: "tea" })).item, "tea")
  yield* refuses(426, "gateway.upgrade", "GET /distri")
})
