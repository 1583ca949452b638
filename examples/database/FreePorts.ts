/**
 * Finds free loopback ports, because nodes must know each other's addresses before the first one starts. The
 * ports are below the ephemeral range. **Gotcha**: another process may take a port before its node does.
 */
import { Effect, Random } from "effect"
import * as net from "node:net"

/** `count` different addresses that were free a moment ago, sorted. */
export const find = (count: number): Effect.Effect<ReadonlyArray<string>> =>
  // All ports are bound at the same time, so that they are distinct.
  Effect.forEach(Array.from({ length: count }), () => held, { concurrency: "unbounded" }).pipe(
    Effect.scoped,
    Effect.map((addresses) => addresses.toSorted())
  )

const listen = (port: number) =>
  Effect.callback<net.Server, Error>((resume) => {
    const server = net.createServer()
    server.once("error", (error) => resume(Effect.fail(error)))
    server.listen(port, "127.0.0.1", () => resume(Effect.succeed(server)))
  })

const held = Effect.acquireRelease(
  Random.nextIntBetween(18_000, 32_000).pipe(
    Effect.flatMap(listen),
    Effect.retry({ times: 20 }),
    Effect.orDie
  ),
  (server) => Effect.callback<void>((resume) => void server.close(() => resume(Effect.void)))
).pipe(Effect.map((server) => `127.0.0.1:${(server.address() as net.AddressInfo).port}`))
