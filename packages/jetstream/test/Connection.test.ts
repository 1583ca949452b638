/** What Distri needs from the NATS client, whose two packages are released separately. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { once } from "node:events"
import { type AddressInfo, createServer, type Socket } from "node:net"
import { withServer } from "../../harness/nats/withServer.ts"
import * as Connection from "../src/connection.ts"
import { resolve } from "../src/settings.ts"
import { until } from "./support.ts"

withServer("recognizes a request that no server has received", function* (options) {
  const { client } = yield* Connection.open(yield* resolve(options), "a")
  const error = yield* Effect.flip(Connection.attempt(() => client.publish("nowhere")))
  assert.isTrue(error.hasNoResponders)
})

it.live("[JS11] reconnects although the server has stopped reading", () =>
  Effect.gen(function* () {
    const { servers, sockets } = yield* mockServer
    const { nats } = yield* Connection.open(yield* resolve({ servers, replicas: 1 }), "a")
    const stalled = sockets.at(-1)!.pause()
    // More than the buffers of both sockets hold.
    for (let count = 0; count < 20; count++) nats.publish("log", new Uint8Array(900_000))
    yield* Connection.attempt(() => nats.reconnect())
    yield* until(Effect.sync(() => sockets.at(-1) !== stalled))
  })
)

/** Speaks only the handshake of NATS. */
const mockServer = Effect.gen(function* () {
  const info = { version: "2.14.3", proto: 1, headers: true, jetstream: true, max_payload: 2 ** 21 }
  const sockets: Array<Socket> = []
  const server = createServer((socket) => {
    sockets.push(socket.on("error", () => {}))
    socket.write(`INFO ${JSON.stringify(info)}\r\n`)
    socket.on("data", (data) => data.includes("PING") && socket.write("PONG\r\n"))
  })
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      server.close()
      for (const socket of sockets) socket.destroy()
    })
  )
  yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
  return { servers: `127.0.0.1:${(server.address() as AddressInfo).port}`, sockets }
})
