/** Runs the `node:http` server: one fiber for each request, which a disconnect interrupts. */
import * as Address from "@distri/rpc/transport/Address"
import { ListenFailed } from "@distri/rpc/transport/Transport"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import * as http from "node:http"
import * as https from "node:https"
import type { AddressInfo, Socket } from "node:net"
import { path as webSocketPath } from "../websocket/wire.ts"
import { Connections, openFilesMax } from "./connections.ts"
import { type Deployment, localTarget } from "./deployment.ts"
import type { Dispatch } from "./dispatcher.ts"
import { isUploading, NodeExchange } from "./nodeExchange.ts"
import { badRequest, Problem, problemMediaType } from "./problem.ts"
import { requestTimedOut, requestTimeoutMs } from "./requestBody.ts"
import type { Resources } from "./resources.ts"
import { stop } from "./stop.ts"

const serverOptions = {
  headersTimeout: 20_000,
  requestTimeout: requestTimeoutMs,
  connectionsCheckingInterval: 5000,
  // The dispatcher checks the Host header, except for health probes.
  requireHostHeader: false
}

const isWebSocket = ({ url = "" }: http.IncomingMessage, basePath: string) =>
  localTarget(url, basePath).split("?", 1)[0] === webSocketPath

const createServer = ({ basePath, keepAliveTimeout, tls }: Deployment) => {
  const options = {
    ...serverOptions,
    keepAliveTimeout: Math.ceil(Duration.toMillis(keepAliveTimeout)),
    // Some clients offer HTTP/2 with an Upgrade header on ordinary requests.
    shouldUpgradeCallback: (request: http.IncomingMessage) => isWebSocket(request, basePath)
  }
  return tls ? https.createServer({ ...options, ...tls }) : http.createServer(options)
}

/** The listeners for the events of a server. A mounted gateway offers `upgrade` to that of its program. */
export const makeListeners = Effect.fnUntraced(function* (
  settings: Deployment,
  resources: Resources,
  dispatch: Dispatch,
  connections?: Connections
) {
  const { basePath, limits } = settings
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  /** The running requests. They are tracked by socket, because a pipelined response has no `close` event. */
  const fibersBySocket = new Map<Socket, Array<Fiber.Fiber<void>>>()

  const trackSocket = (socket: Socket) => {
    const fibers: Array<Fiber.Fiber<void>> = []
    fibersBySocket.set(socket, fibers)
    socket.once("close", () => {
      fibersBySocket.delete(socket)
      // Iterates over a copy, because a fiber that ends removes itself from `fibers`.
      for (const fiber of fibers.slice()) fiber.interruptUnsafe()
    })
    return fibers
  }
  const serve = (request: http.IncomingMessage, response: http.ServerResponse) => {
    const { socket } = request
    const fibers = fibersBySocket.get(socket) ?? trackSocket(socket)
    connections?.markBusy(socket)
    // This also covers the application's own routes, whose responses `Exchange` does not write.
    if (resources.draining.isOpen()) response.shouldKeepAlive = false
    const exchange = new NodeExchange(request, response, resources, basePath)
    const isOverLimit = ++resources.requests > limits.requestsMax
    const fiber = fork(dispatch(exchange, isOverLimit))
    fibers.push(fiber)
    fiber.addObserver(() => {
      resources.requests--
      fibers.splice(fibers.indexOf(fiber), 1)
      if (fibers.length === 0) connections?.markIdle(socket)
      exchange.body.release()
    })
  }
  const upgrade = (request: http.IncomingMessage, bytesAfterHeaders: Uint8Array) => {
    const { socket } = request
    socket.on("error", () => socket.destroy())
    // Node.js before 22.21 ignores `shouldUpgradeCallback`.
    if (!isWebSocket(request, basePath))
      return reject(socket, badRequest("leave out the Upgrade header"))
    socket.unshift(bytesAfterHeaders)
    const response = socket.destroyed ? undefined : responseToUpgrade(request)
    if (response === undefined) socket.destroy()
    else serve(request, response)
  }
  const closeSockets = () => fibersBySocket.forEach((_, socket) => socket.destroy())
  return { serve, upgrade, closeSockets }
})

/** Returns a server that listens already, if there is one that fits the settings; see `standIn.ts`. */
export const TakeServer = Context.Reference<
  (settings: Deployment) => Effect.Effect<http.Server | undefined>
>("@distri/gateway/TakeServer", { defaultValue: () => () => Effect.undefined })

/** Those that only `listen` hears. */
const ownEvents = [
  "request",
  "checkContinue",
  "checkExpectation",
  "clientError",
  "upgrade",
  "error"
]

/**
 * Returns the gateway's URL. Drains when the scope closes, unless the server was given away: `onListening` gets the
 * function that does so.
 */
export const listen = Effect.fnUntraced(function* (
  settings: Deployment,
  resources: Resources,
  dispatch: Dispatch,
  onListening?: (giveAway: () => http.Server) => void
) {
  const { address, tls } = settings
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  const connections = new Connections(settings.limits.requestsMax, yield* openFilesMax)
  const { closeSockets, serve, upgrade } = yield* makeListeners(
    settings,
    resources,
    dispatch,
    connections
  )
  const taken = yield* (yield* TakeServer)(settings)
  const server = taken ?? createServer(settings)
  for (const event of ownEvents) taken?.removeAllListeners(event)
  const onConnection = (socket: Socket) => connections.add(socket)
  server.on("connection", onConnection)
  // With a `checkContinue` listener, Node.js leaves `100 Continue` to the code that reads the body.
  server.on("request", serve).on("checkContinue", serve)
  server.on("checkExpectation", ({ socket }) => reject(socket, unknownExpectation))
  server.on("clientError", (error, socket) => {
    const problem = parserProblem(error)
    if (problem !== requestTimedOut || !isUploading(socket as Socket))
      reject(socket as Socket, problem)
  })
  server.on("upgrade", (request, _, bytesAfterHeaders) => upgrade(request, bytesAfterHeaders))

  // The server does not close upgraded sockets.
  const drain = Effect.andThen(stop(server, settings, resources), Effect.sync(closeSockets))
  let isGivenAway = false
  const bound = taken ? Effect.sync(() => portOf(taken)) : bind(server, address)
  const port = yield* Effect.acquireRelease(bound, () => (isGivenAway ? Effect.void : drain))
  onListening?.(() => {
    isGivenAway = true
    return server.off("connection", onConnection)
  })
  server.on("error", (error) =>
    fork(Effect.logError("the gateway could not accept a connection", error))
  )
  return `${tls ? "https" : "http"}://${Address.withPort(address, port)}`
})

const portOf = (server: http.Server) => (server.address() as AddressInfo).port

const bind = (server: http.Server, address: Address.Address) =>
  Effect.callback<number, ListenFailed>((resume) => {
    server.once("error", ({ code, message }: NodeJS.ErrnoException) => {
      const reason = code === "EADDRINUSE" ? "AddressInUse" : "Other"
      const detail = `${message}; give the gateway another address with the option listen`
      resume(Effect.fail(new ListenFailed({ address, reason, detail })))
    })
    server.listen({ ...Address.parts(address), backlog: 4096 }, () =>
      resume(Effect.succeed(portOf(server)))
    )
  })

/**
 * Creates a response for an upgrade request, so that the dispatcher can check it like any other request.
 * Returns `undefined` if an earlier response still uses the connection.
 */
const responseToUpgrade = (request: http.IncomingMessage) => {
  const response = new http.ServerResponse(request)
  response.shouldKeepAlive = false
  try {
    response.assignSocket(request.socket)
  } catch {
    return undefined
  }
  return response.once("finish", () => request.socket.destroySoon())
}

const unknownExpectation = new Problem(417, "the header Expect takes only 100-continue")

const parserProblem = ({ code, message }: NodeJS.ErrnoException) => {
  if (code === "HPE_HEADER_OVERFLOW")
    return new Problem(
      431,
      `the URL and the headers exceed ${http.maxHeaderSize} bytes together; send a long filter from a client, or as the payload of a query`
    )
  return code === "ERR_HTTP_REQUEST_TIMEOUT"
    ? requestTimedOut
    : badRequest(`this is not a valid HTTP request (${message}); percent-encode the URL`)
}

/** Answers a request that does not reach the dispatcher, and closes its connection. */
export const reject = (socket: Socket, { json, status }: Problem) => {
  const head = [
    `HTTP/1.1 ${status} ${http.STATUS_CODES[status]}`,
    `content-type: ${problemMediaType}`,
    `content-length: ${Buffer.byteLength(json)}`,
    "connection: close"
  ]
  if (socket.writable) socket.write(`${head.join("\r\n")}\r\n\r\n${json}`)
  socket.destroy()
}
