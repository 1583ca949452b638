/**
 * Finds free loopback ports below the ephemeral range. Otherwise an outgoing connection could take the port
 * of a restarting server. Without Effect, because the benchmarks measure the memory of processes that load it.
 *
 * **Gotcha**: a port was free a moment ago. Only chance keeps tests that run side by side apart.
 */
import { createServer } from "node:net"

/** Above the ports that the folders in releases/ were written with. */
const low = 18_000
const high = 32_000

export const freePorts = async (count: number): Promise<ReadonlyArray<number>> => {
  const ports = new Set<number>()
  while (ports.size < count) {
    const port = low + Math.floor(Math.random() * (high - low))
    if (await isFree(port)) ports.add(port)
  }
  return [...ports]
}

export const freePort = async (): Promise<number> => (await freePorts(1))[0]!

const isFree = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const server = createServer()
    server.once("error", () => resolve(false))
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)))
  })
