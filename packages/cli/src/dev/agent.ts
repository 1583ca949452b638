/**
 * Runs inside each process of `distri dev`, before the program. Reports the files that the program imports,
 * cuts its connections on request, and exits with the supervisor.
 */
import { subscribe } from "node:diagnostics_channel"
import { enableCompileCache, registerHooks } from "node:module"
import type { Socket } from "node:net"
import { fileURLToPath } from "node:url"
import { isMainThread } from "node:worker_threads"
import { versionOf } from "./fileVersion.ts"

const reportImports = () => {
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
      return resolved
    }
  })
}

/** A connection between two nodes is outgoing at one end, so clients are not affected. */
const blockOutgoingConnections = () => {
  const sockets = new Set<Socket>()
  let blockedPorts: ReadonlyArray<number> = []
  const enforce = (socket: Socket) => {
    if (blockedPorts.includes(socket.remotePort!)) socket.destroy()
  }
  subscribe("net.client.socket", (message) => {
    const { socket } = message as { socket: Socket }
    sockets.add(socket)
    socket.once("connect", () => enforce(socket)).once("close", () => sockets.delete(socket))
  })
  process.on("message", (ports: ReadonlyArray<number>) => {
    blockedPorts = ports
    sockets.forEach(enforce)
  })
}

if (isMainThread) {
  // Processes that the program forks must not inherit the agent.
  process.execArgv = []
  enableCompileCache()
  reportImports()
  blockOutgoingConnections()
  process.on("disconnect", () => process.exit(1))
  process.channel!.unref()
}
