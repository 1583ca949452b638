/**
 * Preloaded (`--import`) into each process that `distri dev` supervises. Tells the supervisor which files to
 * watch (the program's imports and env files), simulates network partitions on request, and exits with the
 * supervisor. If its URL ends in `?host`, the program waits for the supervisor's commands.
 */
import { subscribe } from "node:diagnostics_channel"
import { realpathSync } from "node:fs"
import { enableCompileCache, syncBuiltinESMExports } from "node:module"
import type { Socket } from "node:net"
import { resolve } from "node:path"
import { fileURLToPath } from "node:url"
import { isMainThread } from "node:worker_threads"
import { Host } from "./host.ts"
import type { Command, Message } from "./messages.ts"
import { OwnModules } from "./ownModules.ts"

const send = (message: Message) => void process.send!(message)

const watchEnvFiles = (modules: OwnModules) => {
  const { loadEnvFile } = process
  const watched = new Set<string>()
  process.loadEnvFile = (path = ".env") => {
    const file = path instanceof URL ? fileURLToPath(path) : resolve(String(path))
    // Only the first time, since a variable that is set keeps its value.
    if (!watched.has(file)) modules.watch(file)
    watched.add(file)
    loadEnvFile(path)
  }
  syncBuiltinESMExports()
}

/** Returns when the supervisor lets the program run. */
const obeyCommands = (modules: OwnModules) =>
  new Promise<void>((runMain) => {
    const host = new Host(modules, runMain)
    process.on("message", async (message: { readonly command?: Command } | null) => {
      if (message?.command) send({ reply: await host.perform(message.command) })
    })
    void host.compile().then((reply) => send({ reply }))
  })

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
  const isHost = import.meta.url.endsWith("?host")
  const modules = new OwnModules(isHost ? realpathSync(process.argv[1]!) : undefined, send)
  watchEnvFiles(modules)
  blockOutgoingConnections()
  process.on("message", (message) => {
    // As with the real signal, a program that does not listen for it ends.
    if (message === "SIGTERM" && !process.emit("SIGTERM", "SIGTERM")) process.exit(143)
  })
  process.on("disconnect", () => process.exit(1))
  if (isHost) await obeyCommands(modules)
  // The channel to the supervisor must not keep a finished program alive.
  else process.channel!.unref()
}
