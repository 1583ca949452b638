/**
 * Finds free loopback ports, because the nodes need each other's addresses before the first one starts.
 * **Gotcha**: another process may take a port before its node does.
 */
import { Effect } from "effect"
import * as net from "node:net"

/** `count` different addresses that were free a moment ago, sorted. */
export const find = (count: number): Effect.Effect<ReadonlyArray<string>> =>
  // All ports are bound at the same time, so that they are distinct.
  Effect.forEach(Array.from({ length: count }), () => held, { concurrency: "unbounded" }).pipe(
    Effect.scoped,
    Effect.map((addresses) => addresses.toSorted())
  )

const held = Effect.acquireRelease(
  Effect.callback<net.Server>((resume) => {
    const server = net.createServer()
    server.once("error", (error) => resume(Effect.die(error)))
    server.listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
  }),
  (server) => Effect.callback<void>((resume) => void server.close(() => resume(Effect.void)))
).pipe(Effect.map((server) => `127.0.0.1:${(server.address() as net.AddressInfo).port}`))
