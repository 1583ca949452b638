/**
 * Finds free loopback ports below the ephemeral range, so that an outgoing connection cannot take the port
 * of a restarting server. Concurrent calls may return the same port.
 */
import { createServer } from "node:net"

const portMin = 12_000
const portMax = 32_000

export const freePorts = async (count: number): Promise<ReadonlyArray<number>> => {
  const ports = new Set<number>()
  while (ports.size < count) {
    const port = portMin + Math.floor(Math.random() * (portMax - portMin))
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
