/**
 * Serves the WebSocket with the RPC server that nodes use, so its clients get the same handshake, limits and
 * streams. The handlers (`proxy.ts`) forward each request to the cloud.
 */
import { Halt } from "@distri/core/Halt"
import * as Handshake from "@distri/core/rpc/Handshake"
import { limitsFor } from "@distri/core/rpc/pure/AdmissionState"
import { Server, ServiceLimits } from "@distri/core/rpc/Server"
import * as ServerConnection from "@distri/core/rpc/ServerConnection"
import { Incarnation, NodeId, type NodeState, UpdateInfo } from "@distri/core/rpc/UpdateInfo"
import { encodeAlive, encodeNode } from "@distri/core/rpc/Wire"
import type { ByteSocket } from "@distri/core/transport/ByteSocket"
import * as FramedSocket from "@distri/core/transport/FramedSocket"
import type { PeerId } from "@distri/core/transport/PeerId"
import type { Connection } from "@distri/core/transport/Transport"
import * as TransportLimits from "@distri/core/transport/TransportLimits"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import { constUndefined, identity } from "effect/Function"
import * as Layer from "effect/Layer"
import type { Socket } from "node:net"
import type { WebSocket, WebSocketServer } from "ws"
import { selectHeaders } from "../auth.ts"
import type { Exchange } from "../http/exchange.ts"
import { badRequest, Problem } from "../http/problem.ts"
import type { Resources } from "../http/resources.ts"
import type { Route } from "../http/route.ts"
import { reject } from "../http/server.ts"
import { importCommonJs } from "../importCommonJs.ts"
import type { Pages } from "../live/pages.ts"
import type { Settings } from "../settings.ts"
import * as Proxy from "./proxy.ts"
import { address, messageBytesMax, path, subprotocol, toByteSocket } from "./wire.ts"

export const webSocketRoute = Effect.fnUntraced(function* (
  settings: Settings,
  { draining }: Resources,
  pages: Pages
) {
  /** The login of each connection, by connection id. `accept` puts the id into the proof, for the handlers. */
  const logins = new Map<string, Proxy.Login>()
  const upgrader = yield* makeUpgrader
  const serverContext = yield* startServer(settings, pages, logins, draining.await)
  // During a drain, clients disconnect after their last reply. Any that remain are disconnected 1 s later.
  const awaitDrained = draining.await.pipe(
    Effect.andThen(serverContext.server.awaitIdle),
    Effect.andThen(Effect.sleep("1 second"))
  )
  let nextConnectionId = 0

  const serve = Effect.fnUntraced(function* (
    exchange: Exchange,
    id: number,
    logIn: Effect.Effect<unknown, Problem>
  ) {
    const result = yield* Effect.result(logIn)
    const connection = yield* accept(upgrader, exchange, String(id))
    // A browser script cannot read the status of a failed upgrade, so the handshake carries the reason.
    if (result._tag === "Failure")
      return yield* Handshake.reject(connection, { reason: result.failure.detail })
    yield* Effect.ignore(
      Effect.raceFirst(ServerConnection.serve(serverContext, connection, id), awaitDrained)
    )
  }, Effect.scoped)

  const handle: Route["handle"] = (exchange) => {
    if (!(exchange.request as { readonly upgrade?: boolean }).upgrade)
      return Effect.fail(upgradeRequired)
    const id = nextConnectionId++
    const headers = selectHeaders(settings.forwardHeaders, exchange.request.headers)
    const logIn = Effect.map(settings.auth.authenticate(exchange.request.headers), (user) =>
      logins.set(String(id), { user, headers })
    )
    // `holdOpen` repeats `recheck` to notice revocation.
    exchange.recheck = logIn
    return Effect.ensuring(
      exchange.holdOpen(serve(exchange, id, logIn)),
      Effect.sync(() => logins.delete(String(id)))
    )
  }
  return { method: "GET", path, handle } satisfies Route
})

const upgradeRequired = new Problem(
  426,
  `${path} is a WebSocket; connect with GatewayClient.layer, and let proxies pass the Upgrade header`,
  { headers: { upgrade: "websocket" } }
)

/** The most long polls and streams in flight on one connection. */
const connectionWaitsMax = 256
/** Below 3 s, the silence after which a client marks a node as suspect. */
const heartbeatInterval = "2 seconds"

const startServer = Effect.fnUntraced(function* (
  settings: Settings,
  pages: Pages,
  logins: ReadonlyMap<string, Proxy.Login>,
  awaitDraining: Effect.Effect<void>
) {
  const { bodyBytesMax, bufferBytesMax } = settings.limits
  // Unique, so that a client does not mistake the next gateway behind its URL for the one that drained.
  const node = NodeId.make(`gateway-${(yield* (yield* SecureRandom).uuidV4()).slice(0, 8)}`)
  const { group, handlers } = yield* Proxy.make(settings, pages, logins)
  const limits = Layer.succeed(
    ServiceLimits,
    limitsFor(bufferBytesMax, { bodyBytesMax, connectionWaitsMax })
  )
  const server = Context.get(
    yield* Layer.build(
      Layer.fresh(Layer.provide(Server.layer(group, node), [handlers, limits, Halt.layer]))
    ),
    Server
  )
  yield* server.open
  yield* Effect.forkScoped(Effect.andThen(awaitDraining, server.drain))

  // Clients expect reports from a node, so the gateway reports itself as an idle replica.
  let seq = 0
  const sendReport = Effect.fnUntraced(function* (connection: Connection, state: NodeState) {
    const info = new UpdateInfo({
      node,
      address,
      incarnation: Incarnation.make(0),
      seq: seq++,
      state,
      role: "replica",
      version: 0,
      load: { inFlight: 0, queued: 0, eventLoopP99Ms: 0, heapRatio: 0 },
      capacity: 1,
      services: server.services(),
      protocol: Handshake.protocol,
      clock: yield* Clock.currentTimeMillis
    })
    const { body, head } = encodeNode(info, /* ageMs */ 0)
    yield* connection.send(head, body)
  })
  const announceUntilDrain = Effect.fnUntraced(function* (connection: Connection) {
    yield* sendReport(connection, "ready")
    const heartbeat = Effect.delay(connection.send(encodeAlive()), heartbeatInterval)
    yield* Effect.raceFirst(Effect.forever(heartbeat), awaitDraining)
    yield* sendReport(connection, "draining")
  })
  const context: ServerConnection.ServerContext = {
    node,
    cluster: "gateway",
    server,
    announce: (connection) =>
      Effect.andThen(Effect.ignore(announceUntilDrain(connection)), Effect.never),
    trackClient: identity,
    onHeartbeat: constUndefined,
    onClose: constUndefined,
    onRaftFrame: constUndefined,
    onReport: constUndefined
  }
  return context
})

const makeUpgrader = Effect.map(
  importCommonJs(() => import("ws")),
  (ws) =>
    new ws.WebSocketServer({
      noServer: true,
      clientTracking: false,
      maxPayload: messageBytesMax,
      autoPong: false,
      handleProtocols: () => subprotocol
    }).on("wsClientError", ({ message }, _, { socket }) => reject(socket, badRequest(message)))
)

/** Completes the upgrade. An invalid one closes the socket, which interrupts the request. */
const accept = Effect.fnUntraced(function* (
  upgrader: WebSocketServer,
  { request, response }: Exchange,
  id: string
) {
  const { socket } = request
  const upgrade = Effect.callback<ByteSocket>((resume) =>
    upgrader.handleUpgrade(request, socket, Buffer.alloc(0), (webSocket) => {
      response.detachSocket(socket)
      // The response is detached, so this sends nothing. It records the status for the request's telemetry.
      response.writeHead(101)
      // With the proof of a client, the handshake refuses a caller that claims to be a node.
      const proof = { _tag: "Client", id: id as PeerId, name: id } as const
      resume(Effect.succeed({ ...withBackpressure(webSocket, socket), proof }))
    })
  )
  const limits = { ...(yield* TransportLimits.current), outgoingMaxBytes: messageBytesMax }
  return yield* FramedSocket.make(upgrade, { remote: "a WebSocket client", limits })
})

const withBackpressure = (webSocket: WebSocket, socket: Socket): ByteSocket => {
  const base = toByteSocket(webSocket)
  webSocket.pause() // A `ByteSocket` reads nothing until `resume` is called.
  // Skips the pong while the send buffer is full. Otherwise a client that never reads could make it grow.
  webSocket.on("ping", (data) => {
    if (!socket.writableNeedDrain) webSocket.pong(data)
  })
  return {
    ...base,
    start: (events) => {
      base.start(events)
      socket.on("drain", events.onDrain)
    },
    write: (buffers) => base.write(buffers) && !socket.writableNeedDrain,
    pause: () => webSocket.pause(),
    resume: () => webSocket.resume(),
    destroy: () => webSocket.terminate()
  }
}
