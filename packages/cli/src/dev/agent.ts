/**
 * Preloaded (`--import`) into each process that `distri dev` supervises. Tells the supervisor which files to
 * watch (the program's imports and env files) and whether the program uses `distri/serve`, simulates network
 * partitions on request, and exits with the supervisor.
 */
import { subscribe } from "node:diagnostics_channel"
import { enableCompileCache, registerHooks, syncBuiltinESMExports } from "node:module"
import type { Socket } from "node:net"
import { fileURLToPath, pathToFileURL } from "node:url"
import { isMainThread } from "node:worker_threads"
import { versionOf } from "./fileVersion.ts"

const reportFiles = () => {
  const reported = new Set<string>()
  const report = (url: string | undefined) => {
    if (!url?.startsWith("file:") || url.includes("/node_modules/") || reported.has(url)) return
    reported.add(url)
    const file = fileURLToPath(url)
    process.send!({ file, version: versionOf(file) })
  }
  registerHooks({
    resolve: (specifier, context, next) => {
      // Before resolving, so that a missing file is watched too.
      if (/^(\.|file:)/.test(specifier)) report(URL.parse(specifier, context.parentURL)?.href)
      const resolved = next(specifier, context)
      report(resolved.url)
      if (/\/cli\/(src|dist)\/serve\.[jt]s$/.test(resolved.url)) process.send!({ serves: true })
      return resolved
    }
  })
  const { loadEnvFile } = process
  process.loadEnvFile = (path = ".env") => {
    report((path instanceof URL ? path : pathToFileURL(String(path))).href)
    loadEnvFile(path)
  }
  syncBuiltinESMExports()
}

/**
 * Destroys outgoing connections to the ports that the supervisor sends. The supervisor sends each side of a
 * partition the ports of the other side. Connections from clients are incoming, so they stay open.
 */
const blockOutgoingConnections = () => {
  const sockets = new Set<Socket>()
  let blockedPorts: ReadonlyArray<number> = []
  const cutIfBlocked = (socket: Socket) => {
    if (blockedPorts.includes(socket.remotePort!)) socket.destroy()
  }
  subscribe("net.client.socket", (message) => {
    const { socket } = message as { socket: Socket }
    sockets.add(socket)
    socket.once("connect", () => cutIfBlocked(socket)).once("close", () => sockets.delete(socket))
  })
  process.on("message", (ports) => {
    if (!Array.isArray(ports)) return
    blockedPorts = ports
    sockets.forEach(cutIfBlocked)
  })
}

if (isMainThread) {
  // Processes that the program forks must not inherit the agent.
  process.execArgv = []
  enableCompileCache()
  reportFiles()
  blockOutgoingConnections()
  process.on("message", (message) => {
    // As with the real signal, a program that does not listen for it ends.
    if (message === "SIGTERM" && !process.emit("SIGTERM", "SIGTERM")) process.exit(143)
  })
  process.on("disconnect", () => process.exit(1))
  // The channel to the supervisor must not keep a finished program alive.
  process.channel!.unref()
}
