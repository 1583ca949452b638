/**
 * The program that `checkRuntimes.ts` runs. Three nodes with a key and data folders serve a gateway and the
 * dashboard, stop, and start again from their folders. It has no top-level `await`, which CommonJS lacks.
 * With `--threads`, it only runs a batch on a node with a threaded service.
 */
import { Batch, Client, CloudNode, Collection, Service } from "distri"
import { Dashboard } from "distri/dashboard"
import { Gateway } from "distri/gateway"
import * as GatewayClient from "distri/gateway/GatewayClient"
import { DistriNode } from "distri/node"
import { Console, Effect, Layer, References, Schema } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { RpcGroup } from "effect/rpc"
import assert from "node:assert/strict"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { mkdtempSync } from "node:fs"
import { type AddressInfo, createServer } from "node:net"
import { join, resolve } from "node:path"

class Echo extends Service.make("Echo", { payload: Schema.String, success: Schema.String }) {}
class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String })
}) {}

const anyPort = "127.0.0.1:0"
const token = randomBytes(16).toString("hex")
const platform = DistriNode.layerKey(randomBytes(32).toString("base64"))

/** Nodes must know each other's ports before they listen. */
const findFreeAddresses = async (count: number) => {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"))
  await Promise.all(servers.map((server) => once(server, "listening")))
  const ports = servers.map((server) => (server.address() as AddressInfo).port)
  await Promise.all(servers.map((server) => once(server.close(), "close")))
  return ports.map((port) => `127.0.0.1:${port}`)
}

const cloud = (seeds: ReadonlyArray<string>, folder: string) => {
  const node = (index: number) =>
    CloudNode.layer(RpcGroup.make(Echo), {
      listen: seeds[index]!,
      seeds,
      data: join(folder, String(index)),
      collections: [Notes]
    })
  return Layer.mergeAll(
    Gateway.layer({
      listen: anyPort,
      services: [Echo],
      routes: HttpRouter.add("GET", "/own", HttpServerResponse.text("own route")),
      collections: [Notes],
      authenticate: (given) => Effect.succeed(given.token === token ? { id: "user" } : undefined)
    }),
    Dashboard.layer({ listen: anyPort, token })
  ).pipe(
    Layer.provideMerge(Client.layer({ seeds })),
    Layer.provide([node(0), node(1), node(2)]),
    Layer.provide([Echo.toLayer(Effect.succeed), platform])
  )
}

/** Returns the body of a successful response. With `json`, the request is a POST. */
const fetchText = (url: string, json?: unknown) =>
  Effect.promise(async () => {
    const response = await fetch(url, {
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
      ...(json !== undefined && { method: "POST", body: JSON.stringify(json) })
    })
    const text = await response.text()
    assert.ok(response.ok, `${url}: ${response.status} ${text}`)
    return text
  })

const checkHttp = Effect.gen(function* () {
  const { url } = yield* Gateway
  assert.equal(yield* fetchText(`${url}/call/Echo`, "hello"), '"hello"')
  yield* fetchText(`${url}/collections/notes`, { _id: "http" })
  for (const path of ["/docs", "/openapi.json"]) assert.match(yield* fetchText(url + path), /Echo/)
  yield* fetchText(`${url}/metrics`)
  assert.equal(yield* fetchText(`${url}/own`), "own route")
})

const checkWebSocket = Effect.gen(function* () {
  const { url } = yield* Gateway
  yield* Effect.gen(function* () {
    const client = yield* Client
    const large = randomBytes(200_000).toString("hex")
    assert.ok((yield* client.call(Echo, large)) === large)
    yield* client.collection(Notes).add({ _id: "websocket" })
  }).pipe(Effect.provide(GatewayClient.layer({ url, token })))
})

const checkDashboard = Effect.gen(function* () {
  const { url } = yield* Dashboard
  // Follows the page's links to styles and scripts, and their imports.
  const names = new Set([""])
  for (const name of names)
    for (const [, linked] of (yield* fetchText(`${url}/${name}`)).matchAll(/(\w+\.(?:js|css))"/g))
      names.add(linked!)
  assert.ok(names.has("style.css") && names.has("dom.js"))
  assert.equal(JSON.parse(yield* fetchText(`${url}/api/status`)).nodes.length, 3)
})

const checkRestart = Effect.gen(function* () {
  assert.deepEqual(yield* (yield* Client).collection(Notes).distinct("_id"), ["http", "websocket"])
})

const checkThreads = Effect.gen(function* () {
  // Imported on demand, because CommonJS has no `import.meta.url`.
  const { Square, square } = yield* Effect.promise(() => import("./runtimesHandlers.ts"))
  const seeds = yield* Effect.promise(() => findFreeAddresses(1))
  const client = Client.layer({ seeds }).pipe(
    Layer.provide(CloudNode.layer(RpcGroup.make(Square), { listen: seeds[0]!, seeds })),
    Layer.provide([square, platform])
  )
  assert.deepEqual(yield* Effect.provide(Batch.all(Square, [1, 2, 3]), client), [1, 4, 9])
})

Effect.gen(function* () {
  if (process.argv.includes("--threads"))
    return yield* Effect.andThen(checkThreads, Console.log("passed"))
  const seeds = yield* Effect.promise(() => findFreeAddresses(3))
  const folder = mkdtempSync(resolve("data-"))
  yield* Effect.provide(
    Effect.all([checkHttp, checkWebSocket, checkDashboard]),
    cloud(seeds, folder)
  )
  yield* Effect.provide(checkRestart, cloud(seeds, folder))
  yield* Console.log("passed")
}).pipe(Effect.provideService(References.MinimumLogLevel, "Warn"), DistriNode.runMain)
