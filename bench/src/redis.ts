/** Runs Redis on loopback, without snapshots. Needs Debian's `redis-server`. */
import { freePort } from "@distri/harness/ports"
import { createClient } from "redis"
import * as Programs from "./programs.ts"

/** Starts the server, and resolves with its port once it accepts connections. */
export const serveRedis = async (
  folder: string,
  extraArgs: ReadonlyArray<string> = []
): Promise<number> => {
  const port = await freePort()
  const serverArgs = ["--port", String(port), "--bind", "127.0.0.1", "--dir", folder]
  const defaultArgs = ["--save", "", "--loglevel", "warning"]
  await Programs.start("redis-server", [...serverArgs, ...defaultArgs, ...extraArgs], {
    installHint: "apt-get install redis-server"
  })
  const probe = await Programs.awaitServer("Redis", () =>
    createClient({ socket: { host: "127.0.0.1", port, reconnectStrategy: false } })
      // Without a listener, an `error` event would throw.
      .on("error", () => {})
      .connect()
  )
  probe.destroy()
  return port
}

export const version = () => Programs.versionOf("redis-server")

export const connectRedis = async (port: number) => {
  const client = createClient({ socket: { host: "127.0.0.1", port } })
  await client.connect()
  return client
}
