/**
 * Finds free loopback ports.
 *
 * Nodes must know each other's addresses before the first of them starts, so the ports cannot be
 * chosen by the nodes themselves. The ports are below the ephemeral range, so that an outgoing connection
 * cannot take the port of a restarting node. **Gotcha**: another process may take a port before its node
 * does.
 */
import { Address } from "distri"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as net from "node:net"

/** Above the ports that the folders in releases/ were written with. */
const low = 18_000
const high = 32_000

/** `count` different addresses that were free a moment ago, sorted. */
export const find = Effect.fnUntraced(function* (count: number) {
  const found = new Set<number>()
  while (found.size < count) {
    const port = yield* Random.nextIntBetween(low, high)
    if (yield* isFree(port)) found.add(port)
  }
  return Array.from(found, (port) => Address.withPort(anyPort, port)).toSorted()
})

const isFree = (port: number) =>
  Effect.callback<boolean>((resume) => {
    const server = net.createServer()
    server.once("error", () => resume(Effect.succeed(false)))
    server.listen(port, "127.0.0.1", () => server.close(() => resume(Effect.succeed(true))))
  })

const anyPort = Address.Address.make("127.0.0.1:0")
