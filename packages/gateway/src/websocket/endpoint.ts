/**
 * Serves the WebSocket with the RPC server that nodes use, so its clients get the same handshake, limits and
 * streams. The handlers (`proxy.ts`) forward each request to the cloud.
 */
import { Halt } from "@distri/rpc/base/Halt"
import * as Handshake from "@distri/rpc/wire/Handshake"
import { limitsFor } from "@distri/rpc/admission/pure/AdmissionState"
import { Server, ServiceLimits } from "@distri/rpc/server/Server"
import * as ServerConnection from "@distri/rpc/server/ServerConnection"
import { NodeId } from "@distri/rpc/wire/UpdateInfo"
import type { ByteSocket } from "@distri/rpc/transport/ByteSocket"
import * as FramedSocket from "@distri/rpc/transport/FramedSocket"
import type { PeerId } from "@distri/rpc/transport/PeerId"
import * as TransportLimits from "@distri/rpc/transport/TransportLimits"
import * as Context from "effect/Context"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import { constFalse, constUndefined, identity } from "effect/Function"
import * as Layer from "effect/Layer"
import type { Socket } from "node:net"
import type { WebSocket, WebSocketServer } from "ws"
import type { User } from "../GatewayOptions.ts"
import { selectHeaders } from "../auth.ts"
import { asParty, countForUser } from "../http/dispatcher.ts"
import { NodeExchange } from "../http/nodeExchange.ts"
import { badRequest, Problem } from "../http/problem.ts"
import type { Resources } from "../http/resources.ts"
import type { Route } from "../http/route.ts"
import { reject } from "../http/server.ts"
import { importCommonJs } from "../importCommonJs.ts"
import type { Pages } from "../live/pages.ts"
import type { Settings } from "../settings.ts"
import * as Heartbeats from "./heartbeats.ts"
import { greet, Login } from "./login.ts"
import * as Proxy from "./proxy.ts"
import { announce } from "./reports.ts"
import { messageBytesMax, path, subprotocol, toByteSocket } from "./wire.ts"

export const webSocketRoute = Effect.fnUntraced(function* (
  settings: Settings,
  { draining }: Resources,
  pages: Pages
) {
  /** The login of each connection, by connection id. `accept` puts the id into the proof, for the handlers. */
  const logins = new Map<string, Login>()
  // Loaded by the first WebSocket, so that a gateway without one can start in the simulator.
  const upgrader = Effect.uninterruptible(yield* Effect.cached(makeUpgrader))
  const scope = yield* Effect.scope
  const { contextOf, server } = yield* startServer(settings, pages, logins, draining.await)
  // During a drain, clients disconnect after their last reply. Any that remain are disconnected 1 s later.
  const awaitDrained = draining.await.pipe(
    Effect.andThen(server.awaitIdle),
    Effect.andThen(Effect.sleep("1 second"))
  )
  let nextConnectionId = 0

  const serve = Effect.fnUntraced(function* (exchange: NodeExchange, user: User) {
    const { headers } = exchange.request
    const id = nextConnectionId++
    const login = new Login(
      user,
      selectHeaders(settings.forwardHeaders, headers),
      settings.auth,
      headers
    )
    logins.set(String(id), login)
    yield* Effect.addFinalizer(() => Effect.sync(() => logins.delete(String(id))))
    const { connection, send } = yield* accept(upgrader, exchange, String(id), login.offer)
    greet(send, headers["sec-websocket-protocol"], user)
    yield* Effect.raceAllFirst([
      Effect.ignore(
        ServerConnection.serve(contextOf(id, login, exchange.body.party!), connection, id)
      ),
      login.keepCurrent(send),
      awaitDrained
    ])
  }, Effect.scoped)

  /**
   * A browser script cannot read the status of a failed upgrade, so the handshake carries the reason. The
   * client may be slow to close. So this is forked, and counts neither as a stream nor as a request.
   */
  const refuse = (exchange: NodeExchange, { detail: reason, status }: Problem) =>
    accept(upgrader, exchange, "", constFalse).pipe(
      Effect.flatMap(({ connection, send }) => {
        if (status === 401) greet(send, exchange.request.headers["sec-websocket-protocol"])
        return Handshake.reject(connection, { reason, passes: status !== 401 && status !== 403 })
      }),
      Effect.scoped,
      Effect.timeoutOption(refusalTimeout),
      Effect.forkIn(scope, { startImmediately: true }),
      Effect.asVoid
    )

  const handle: Route["handle"] = (exchange) =>
    exchange instanceof NodeExchange && (exchange.request as { readonly upgrade?: boolean }).upgrade
      ? Effect.matchEffect(
          settings.auth.authenticate(exchange.request.headers, settings.auth.hasGuests),
          {
            onFailure: (problem) => refuse(exchange, problem),
            onSuccess: (user) =>
              countForUser(exchange, user) ??
              asParty(exchange, exchange.holdOpen(serve(exchange, user)))
          }
        )
      : Effect.fail(upgradeRequired)
  return { method: "GET", path, handle } satisfies Route
})

/** Ends the refusal of an invalid upgrade, which never completes. */
const refusalTimeout = "5 seconds"

const upgradeRequired = new Problem(
  426,
  `${path} is a WebSocket; connect with GatewayClient.layer, and let proxies pass the Upgrade header; a mounted gateway needs server.on("upgrade", gateway.upgrade)`,
  { headers: { upgrade: "websocket" } }
)

/** The most long polls and streams in flight on one connection. */
const connectionWaitsMax = 256

const startServer = Effect.fnUntraced(function* (
  settings: Settings,
  pages: Pages,
  logins: ReadonlyMap<string, Login>,
  awaitDraining: Effect.Effect<void>
) {
  const { bodyBytesMax, bufferBytesMax } = settings.limits
  const name = `gateway-${(yield* (yield* SecureRandom).uuidV4()).slice(0, 8)}`
  const { group, handlers } = yield* Proxy.make(settings, pages, logins)
  const limits = Layer.succeed(
    ServiceLimits,
    limitsFor(bufferBytesMax, { bodyBytesMax, connectionWaitsMax })
  )
  const server = Context.get(
    yield* Layer.build(
      Layer.fresh(Layer.provide(Server.layer(group, name), [handlers, limits, Halt.layer]))
    ),
    Server
  )
  const withHeartbeats = yield* Heartbeats.make
  yield* server.open
  yield* Effect.forkScoped(Effect.andThen(awaitDraining, server.drain))

  const contextOf = (
    connectionId: number,
    login: Login,
    party: string
  ): ServerConnection.ServerContext => {
    // Unique, so that a client does not mistake its next connection for the one that drained.
    const node = NodeId.make(`${name}-${connectionId}`)
    return {
      node,
      cluster: "gateway",
      server,
      party,
      announce: (connection) =>
        withHeartbeats(
          connection,
          announce(connection, node, server, Effect.raceFirst(awaitDraining, login.ended.await))
        ),
      trackClient: identity,
      onHeartbeat: constUndefined,
      onClose: constUndefined,
      onRaftFrame: constUndefined,
      onReport: constUndefined
    }
  }
  return { contextOf, server }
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
  getUpgrader: Effect.Effect<WebSocketServer>,
  { request, response }: NodeExchange,
  id: string,
  takeText: (text: string) => boolean
) {
  const upgrader = yield* getUpgrader
  const { socket } = request
  let opened: WebSocket
  const upgrade = Effect.callback<ByteSocket>((resume) =>
    upgrader.handleUpgrade(request, socket, Buffer.alloc(0), (webSocket) => {
      opened = webSocket
      response.detachSocket(socket)
      // The response is detached, so this sends nothing. It records the status for the request's telemetry.
      response.writeHead(101)
      // With the proof of a client, the handshake refuses a caller that claims to be a node.
      const proof = { _tag: "Client", id: id as PeerId, name: id } as const
      resume(
        Effect.succeed({
          ...withBackpressure(toByteSocket(webSocket, takeText), webSocket, socket),
          proof
        })
      )
    })
  )
  const limits = { ...(yield* TransportLimits.current), outgoingMaxBytes: messageBytesMax }
  const connection = yield* FramedSocket.make(upgrade, { remote: "a WebSocket client", limits })
  return { connection, send: (text: string) => opened.send(text) }
})

const withBackpressure = (base: ByteSocket, webSocket: WebSocket, socket: Socket): ByteSocket => {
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
