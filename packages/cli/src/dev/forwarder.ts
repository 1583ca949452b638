/** The stable address of `distri dev`: passes each connection on to the gateway that serves now. */
import { Address } from "@distri/core"
import * as Effect from "effect/Effect"
import * as net from "node:net"
import { failCommand, type UserError } from "../Program.ts"

/** The gateway's URL; or a text for status 503; or `undefined`, to let the connection wait. */
export type Target = () => URL | string | undefined

const waitMaxMs = 120_000
const pollMs = 50
const connectionsMax = 10_000

/** Listens until the scope closes. Returns the address, which has the port that 0 stood for. */
export const listen = Effect.fnUntraced(function* (address: Address.Address, target: Target) {
  const sockets = new Set<net.Socket>()
  const server = net.createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    sockets.add(socket)
    socket.on("error", () => {}).once("close", () => sockets.delete(socket))
    route(socket, target, 0)
  })
  server.maxConnections = connectionsMax
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      server.close()
      for (const socket of sockets) socket.destroy()
    })
  )
  yield* Effect.callback<void, UserError>((resume) => {
    server.on("error", ({ code, message }: NodeJS.ErrnoException) => {
      const cause = code === "EADDRINUSE" ? `${address} is in use` : message
      resume(failCommand(`${cause}; give the gateway another address with --listen`))
    })
    server.listen(Address.parts(address), () => resume(Effect.void))
  })
  return Address.withPort(address, (server.address() as net.AddressInfo).port)
})

const route = (socket: net.Socket, target: Target, waitedMs: number): void => {
  if (socket.destroyed) return
  const found = waitedMs < waitMaxMs ? target() : "The cloud has not started. See the terminal."
  const retry = () => void setTimeout(route, pollMs, socket, target, waitedMs + pollMs)
  if (found === undefined) return retry()
  if (typeof found === "string") return refuse(socket, found)
  const options = { port: Number(found.port), allowHalfOpen: true, noDelay: true }
  // A refused connection has taken no bytes, so the next gateway can have them.
  const gateway = net.connect({ host: "127.0.0.1", ...options }).once("error", retry)
  gateway.once("connect", () => {
    if (socket.destroyed) return void gateway.destroy()
    gateway.off("error", retry).on("error", () => socket.destroy())
    socket.once("close", () => gateway.destroy())
    gateway.once("end", () => socket.destroySoon())
    socket.pipe(gateway).pipe(socket)
  })
}

const refuse = (socket: net.Socket, text: string) => {
  const head = [
    "HTTP/1.1 503 Service Unavailable",
    "content-type: text/plain; charset=utf-8",
    `content-length: ${Buffer.byteLength(text)}`,
    "connection: close"
  ]
  // Reads the request, because closing with unread bytes would reset the connection.
  socket.resume().end(`${head.join("\r\n")}\r\n\r\n${text}`)
}
