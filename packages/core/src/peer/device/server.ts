/** Accepts connection requests from other peers, and serves their RPCs with the server that nodes use. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as FiberMap from "effect/FiberMap"
import { constUndefined, identity } from "effect/Function"
import * as Layer from "effect/Layer"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schedule from "effect/Schedule"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import { NodeId } from "@distri/rpc/wire/UpdateInfo"
import { Halt } from "@distri/rpc/base/Halt"
import * as ServerConnection from "@distri/rpc/server/ServerConnection"
import { defaultLimits } from "@distri/rpc/admission/pure/AdmissionState"
import { Server, ServiceLimits } from "@distri/rpc/server/Server"
import type { Connection } from "@distri/rpc/transport/Transport"
import type { PeerId } from "@distri/rpc/transport/PeerId"
import { PeerKeys } from "../PeerPlatform.ts"
import { AnswerPeer, type ConnectRequest, FollowCalls, ReadResource } from "../Protocol.ts"
import { eachItem } from "../Records.ts"
import * as Lists from "./lists.ts"
import * as Owner from "./owner.ts"
import type { Rendezvous } from "./rendezvous.ts"
import { CloudCalls } from "./CloudCalls.ts"

/** One attempt may briefly open 17 connections: to and from 8 addresses, and one through a relaying node. */
const connectionsPerPeerMax = 32
/** Bounds concurrent requests, and thereby the replies buffered for a peer that does not read. */
const requestsPerPeerMax = 32
/** How long the requesting peer may dial this one after its connection request was answered. */
const acceptWindow = "15 seconds"

/** How long running handlers may take to finish when the peer stops. */
const drainTimeout = "2 seconds"

/** Serves until the scope closes. */
export const start = Effect.fnUntraced(function* (
  services: RpcGroup.RpcGroup<never>,
  owner: Owner.Owner,
  { addresses, register }: Rendezvous
) {
  const { call } = yield* CloudCalls
  const server = yield* Server.layer(services.add(ReadResource), (yield* PeerKeys).name).pipe(
    Layer.provide([
      ReadResource.toLayer((range) => Owner.readChunk(owner, range)),
      Layer.succeed(ServiceLimits, {
        ...defaultLimits,
        // These limit the ordinary requests and the long polls per connection id, which here is per peer.
        connectionMax: requestsPerPeerMax,
        connectionWaitsMax: requestsPerPeerMax
      }),
      Halt.layer
    ]),
    Layer.fresh,
    Layer.build,
    Effect.map(Context.get(Server))
  )
  const serve = yield* makeConnectionHandler(server)
  const attempts = yield* FiberMap.make<string>()

  /** Sends this peer's addresses to the requesting peer, and dials it. `session` identifies the attempt. */
  const acceptRequest = Effect.fnUntraced(function* ({
    from: peer,
    session,
    ...routes
  }: ConnectRequest) {
    const dial = yield* register({
      session,
      peer,
      side: "callee",
      onConnection: (connection) => serve(peer, connection)
    })
    // Continue after a failure: the answer may have reached the requesting peer anyway.
    yield* Effect.ignore(
      call(AnswerPeer, { session, addresses: addresses() }, { timeout: "5 seconds" })
    )
    // The sleep keeps the scope open, and with it the registration that admits incoming connections.
    yield* Effect.all([dial(routes), Effect.sleep(acceptWindow)], { concurrency: 2 })
  }, Effect.scoped)

  yield* server.open
  const awaitHandlers = Effect.timeoutOption(server.awaitIdle, drainTimeout)
  yield* Effect.addFinalizer(() => Effect.all([server.drain, awaitHandlers, server.stop]))
  const connectRequests = Lists.streamChanges((after) => call(FollowCalls, { after })).pipe(
    eachItem
  )
  yield* connectRequests.pipe(
    Stream.runForEach((request) =>
      FiberMap.run(attempts, request.session, acceptRequest(request), { onlyIfMissing: true })
    ),
    Effect.tapError(({ message }) =>
      Effect.logWarning(`other peers cannot reach this one: ${message}`)
    ),
    Effect.retry(Schedule.spaced("30 seconds")),
    Effect.forkScoped
  )
})

/** Returns a function that serves one connection, unless its peer already has `connectionsPerPeerMax`. */
const makeConnectionHandler = Effect.fnUntraced(function* (server: Server["Service"]) {
  const { cloud, name } = yield* PeerKeys
  const context: ServerConnection.ServerContext = {
    node: NodeId.make(name),
    cluster: cloud,
    server,
    // A peer does not count its callers, and has no node reports to send them.
    trackClient: identity,
    announce: () => Effect.never,
    // Only nodes send these messages, and a node cannot authenticate as a peer.
    onRaftFrame: constUndefined,
    onReport: constUndefined,
    onHeartbeat: constUndefined,
    onClose: constUndefined
  }
  // All connections of one peer get the same connection id, so that they share one `requestsPerPeerMax`.
  const peers = new Map<
    PeerId,
    { readonly connectionId: number; readonly permits: Semaphore.Semaphore }
  >()
  return (peer: PeerId, connection: Connection) => {
    const peerState = peers.get(peer) ?? {
      connectionId: peers.size,
      permits: Semaphore.makeUnsafe(connectionsPerPeerMax)
    }
    peers.set(peer, peerState)
    return Effect.asVoid(
      peerState.permits.withPermitsIfAvailable(1)(
        ServerConnection.serve(context, connection, peerState.connectionId)
      )
    )
  }
})
