/**
 * The stable address of `distri dev`: passes each request on to the gateway that serves now, or to Vite.
 *
 * Each request has a connection of its own to the gateway. So a gateway that stops has no idle ones to wait for,
 * and a caller's connection outlives it (DA13).
 */
import { Address } from "@distri/core"
import * as Effect from "effect/Effect"
import * as http from "node:http"
import * as net from "node:net"
import { type Duplex, pipeline } from "node:stream"
import { setTimeout as sleep } from "node:timers/promises"
import { failCommand, type UserError } from "../terminal/Program.ts"
import { fallbackHeader } from "./messages.ts"

/** A server's URL; or a text for status 503; or `undefined`, to let the request wait. */
export type Target = () => URL | string | undefined

/** Vite's server. */
export interface Page {
  /** As a `Target` returns it, so it changes while a request waits. Its path is Vite's `base`. */
  readonly url: ReturnType<Target>
  /** Starts Vite again, if it has failed. */
  readonly retry?: () => void
  /** Where a build would go. A gateway with these `files` leaves their requests to Vite. */
  readonly outDir: string
  /** Whether the request is Vite's, whatever routes the program has. */
  readonly owns: (request: http.IncomingMessage) => boolean
}

export const baseOf = (url: Page["url"]): string => (url instanceof URL ? url.pathname : "/")

const waitMaxMs = 120_000
const pollMs = 10
const connectionsMax = 10_000
/** The first byte of a TLS connection. */
const tlsHandshake = 0x16
/** Tells the gateway the `outDir`. In its response, it has the path to ask Vite for. */
const pageHeader = "distri-page"
/** The gateway has the limits. */
const serverOptions = { requestTimeout: 0, requireHostHeader: false, maxHeaderSize: 1024 * 1024 }

/** Listens until the scope closes. Returns the address, which has the port that 0 stood for. */
export const listen = Effect.fnUntraced(function* (
  address: Address.Address,
  target: Target,
  page: () => Page | undefined = () => undefined
) {
  const sockets = new Set<net.Socket>()
  const web = http.createServer({ ...serverOptions, keepAliveTimeout: 0 }, (request, response) =>
    forward(request, response, target, page())
  )
  web.on("upgrade", (request, socket, rest) => {
    const vite = page()
    socket.unshift(Buffer.concat([Buffer.from(headOf(request), "latin1"), rest]))
    void tunnel(socket, vite?.owns(request) ? () => vite.url : target)
  })
  const server = net.createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    sockets.add(socket)
    socket.on("error", () => {}).once("close", () => sockets.delete(socket))
    socket.once("readable", () => {
      const first: Buffer | null = socket.read()
      if (first === null) return void socket.destroy()
      socket.unshift(first)
      if (first[0] === tlsHandshake) void tunnel(socket, target)
      else web.emit("connection", socket)
    })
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

/** Waits for a connection to the target. Gives a text if there will be none. */
const connect = async (target: Target, caller: Duplex): Promise<net.Socket | string> => {
  for (let waitedMs = 0; waitedMs < waitMaxMs && !caller.destroyed; waitedMs += pollMs) {
    const found = target()
    if (typeof found === "string") return found
    // A refused connection has taken no bytes, so the next gateway can have them.
    const socket = found && (await dial(found))
    if (socket && !caller.destroyed) return socket
    socket?.destroy()
    await sleep(pollMs)
  }
  return "The cloud has not started. See the terminal."
}

const dial = ({ port }: URL) =>
  new Promise<net.Socket | undefined>((resolve) => {
    const options = { host: "127.0.0.1", port: Number(port), allowHalfOpen: true, noDelay: true }
    const socket = net.connect(options, () => resolve(socket)).on("error", () => resolve(undefined))
  })

/** Passes the bytes of a WebSocket or of TLS on. */
const tunnel = async (socket: Duplex, target: Target) => {
  const server = await connect(target, socket)
  if (typeof server === "string")
    return void socket.resume().end("HTTP/1.1 503 Service Unavailable\r\nconnection: close\r\n\r\n")
  server.on("error", () => socket.destroy())
  server.once("end", () => socket.end(() => socket.destroy()))
  socket.once("close", () => server.destroy())
  socket.pipe(server).pipe(socket)
}

/** Vite's output may quote source code, so it is only for requests whose host the gateway has checked. */
const withoutOutput =
  (page: Page): Target =>
  () =>
    typeof page.url === "string" ? "Vite is not running. See the terminal." : page.url

const forward = async (
  request: http.IncomingMessage,
  response: http.ServerResponse,
  target: Target,
  page: Page | undefined
) => {
  const send = async (to: Target, path: () => string, more: ReadonlyArray<string> = []) => {
    const socket = await connect(to, request.socket)
    if (typeof socket === "string") return socket
    response.once("close", () => socket.destroy())
    return exchange(request, socket, path(), more)
  }
  const offer = page ? [pageHeader, encodeURIComponent(page.outDir)] : []
  let reply = await (page?.owns(request)
    ? send(withoutOutput(page), () => request.url!, [fallbackHeader, "false"])
    : send(target, () => request.url!, offer))
  if (page && typeof reply !== "string" && reply.headers[pageHeader] !== undefined) {
    const { [fallbackHeader]: fallsBack, [pageHeader]: path } = reply.headers
    if (fallsBack !== "false") page.retry?.()
    const inBase = () => baseOf(page.url).slice(0, -1) + path
    reply = await send(() => page.url, inBase, [fallbackHeader, String(fallsBack)])
  }
  if (typeof reply === "string")
    return void response.writeHead(503, { "content-type": "text/plain; charset=utf-8" }).end(reply)
  // The rest of a refused upload is not worth reading.
  if (!request.complete) response.shouldKeepAlive = false
  response.writeHead(reply.statusCode!, without(reply.rawHeaders, /^(connection|keep-alive)$/i))
  response.flushHeaders()
  pipeline(reply, response, () => {})
}

const exchange = (
  request: http.IncomingMessage,
  socket: net.Socket,
  path: string,
  more: ReadonlyArray<string>
) =>
  new Promise<http.IncomingMessage | string>((resolve) => {
    const given = without(request.rawHeaders, /^(connection|keep-alive|expect|distri-page)$/i)
    const headers = [...given, ...more, "connection", "close"]
    const options = { method: request.method, path, headers, createConnection: () => socket }
    const sent = http.request({ ...options, maxHeaderSize: serverOptions.maxHeaderSize }, resolve)
    sent.on("error", ({ message }) => resolve(`No response (${message}). See the terminal.`))
    if (request.readableEnded) sent.end()
    else request.pipe(sent)
    // The gateway may refuse a request before its body has come.
    if (!request.complete) sent.flushHeaders()
  }).catch(({ message }: Error) => `This request cannot be forwarded: ${message}`)

/** `headers` has names and values in turn. */
const without = (headers: ReadonlyArray<string>, names: RegExp) =>
  headers.filter((_, index) => !names.test(headers[index - (index % 2)]!))

const headOf = ({ httpVersion, method, rawHeaders, url }: http.IncomingMessage) => {
  const fields = rawHeaders.map((text, index) => (index % 2 === 0 ? `${text}: ` : `${text}\r\n`))
  return `${method} ${url} HTTP/${httpVersion}\r\n${fields.join("")}\r\n`
}
