/** The address of `distri dev`, with small HTTP servers in the place of the gateway and of Vite. */
import { Address } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { once } from "node:events"
import * as http from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import * as Forwarder from "../src/dev/forwarder.ts"

it.live(
  "[DA13] a request waits for the next gateway, also on a connection that was kept alive",
  () =>
    Effect.gen(function* () {
      const [first, second] = [yield* echo("first"), yield* echo("second")]
      let target: Forwarder.Target = () => first.url
      const send = yield* listen(() => target())
      assert.strictEqual(yield* send("/", "a"), "200 first a")

      yield* first.stop
      const waiting = yield* Effect.forkChild(send("/", "b"))
      // At first the old address refuses connections, and then there is none.
      const targets = [first.url, undefined]
      target = () => (targets.length > 0 ? targets.shift() : second.url)
      assert.strictEqual(yield* Fiber.join(waiting), "200 second b, on the same connection")

      target = () => "it has failed"
      assert.include(yield* send("/"), "503 it has failed")
    }).pipe(Effect.scoped)
)

it.live("[DA23] Vite gets its own paths, and those that the gateway hands back", () =>
  Effect.gen(function* () {
    const vite = yield* serve(({ url }, response) => response.end(`vite ${url}`))
    const gateway = yield* serve(({ headers, url }, response) => {
      if (url!.startsWith("/app/") && headers["distri-page"] === "%2Fdist")
        response.setHeader("distri-page", url!.slice("/app".length))
      response.end(`gateway ${url}`)
    })
    const send = yield* listen(() => gateway.url, { url: vite.url, outDir: "/dist", owns })
    assert.include(yield* send("/hook"), "gateway /hook")
    assert.include(yield* send("/app/deep?a=1"), "vite /deep?a=1")
    assert.include(yield* send("/@vite/client"), "vite /@vite/client")
  }).pipe(Effect.scoped)
)

const serve = Effect.fnUntraced(function* (handler: http.RequestListener) {
  const server = http.createServer(handler).listen(0, "127.0.0.1")
  const stop = Effect.promise(() => new Promise((closed) => server.close(closed)))
  yield* Effect.addFinalizer(() => stop)
  yield* Effect.promise(() => once(server, "listening"))
  return { url: new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`), stop }
})

const echo = (name: string) =>
  serve(async (request, response) => void response.end(`${name} ${await text(request)}`))

const owns = ({ url }: http.IncomingMessage) => url === "/@vite/client"

/** Returns a function that sends a request through the forwarder, over one connection while that lasts. */
const listen = Effect.fnUntraced(function* (target: Forwarder.Target, page?: Forwarder.Page) {
  const address = yield* Forwarder.listen(Address.Address.make("127.0.0.1:0"), target, () => page)
  const agent = new http.Agent({ keepAlive: true, maxSockets: 1 })
  const sockets = new Set<unknown>()
  return (path: string, body?: string) =>
    Effect.promise(async () => {
      const method = body === undefined ? "GET" : "POST"
      const request = http.request(`http://${address}${path}`, { agent, method }).end(body)
      const [response] = (await once(request, "response")) as [http.IncomingMessage]
      const remark = sockets.has(response.socket) ? ", on the same connection" : ""
      sockets.add(response.socket)
      return `${response.statusCode} ${await text(response)}${remark}`
    })
})
