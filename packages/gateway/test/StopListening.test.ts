import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { once } from "node:events"
import * as http from "node:http"
import * as net from "node:net"
import { stopListening } from "../src/http/stop.ts"

it("[GW9] a port that closes first accepts what has come during a long turn of the event loop", async () => {
  const server = http.createServer().listen(0, "127.0.0.1")
  await once(server, "listening")
  const { port } = server.address() as net.AddressInfo
  let accepted = 0
  server.on("connection", (socket) => (accepted++, socket.destroy()))
  const connectAndBlock = () => {
    net.connect(port, "127.0.0.1").on("error", () => {})
    // After the tick in which the socket connects.
    process.nextTick(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2))
  }
  setImmediate(() => setImmediate(connectAndBlock))
  await Effect.runPromise(Effect.flatten(stopListening(server)))
  assert.equal(accepted, 1)
})
