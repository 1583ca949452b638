/**
 * The node's end of a connection: performs the handshake, reads requests, and sends replies.
 *
 * Reading never waits for a handler: `Server` runs each request and delivers the reply in a callback. When
 * the connection closes, all of its requests are cancelled (CL13).
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { PeerId } from "../transport/PeerId.ts"
import * as Handshake from "../wire/Handshake.ts"
import { identify, type Identity, type Principal } from "../request/Access.ts"
import type { Caller } from "./requestTable.ts"
import type { Server } from "./Server.ts"
import { type Proof, withClaim } from "../transport/Proof.ts"
import * as Wire from "../wire/Wire.ts"
import {
  type Connection,
  type ConnectionLost,
  consume,
  cut,
  type FrameHandler,
  proofOf
} from "../transport/Transport.ts"
import { TimeSlice } from "../admission/timeSlice.ts"
import { type FollowUp, replyTimeout, ServedRequests } from "./servedRequests.ts"
import {
  CurrentDenyList,
  denialMessage,
  denyListName,
  type LogVersion
} from "../request/DenyList.ts"
import type { NodeId, UpdateInfo } from "../wire/UpdateInfo.ts"

/** The result of handling a frame of Raft messages. If it has an `issue`, the node closes the connection. */
export type RaftFrameResult = undefined | { readonly issue: string }

/** A connection from another node. `lastReceivedMs` returns the monotonic time of the last frame received. */
export interface InboundConnection {
  readonly connection: Connection
  readonly lastReceivedMs: () => number
}

/** The dependencies that all inbound connections of a node share. */
export interface ServerContext {
  readonly node: NodeId
  /** The name of the cloud. */
  readonly cluster: string
  readonly server: Server["Service"]
  /** The party of all requests, whatever they name. A gateway sets it for the socket of a page. */
  readonly party?: string
  /** If absent, only the transport limits the number of connections. */
  readonly quota?: ConnectionQuota
  /** If absent, a caller that is too old gets a rejection. */
  readonly refuseOld?: Handshake.RefuseOld
  /** Wraps a client's connection, to count the client while it is connected. */
  readonly trackClient: <A, E>(serving: Effect.Effect<A, E>) => Effect.Effect<A, E>
  /** Handles Raft messages from another node. */
  readonly onRaftFrame: (from: NodeId, messages: Uint8Array) => RaftFrameResult
  /** Handles another node's status report. */
  readonly onReport: (from: NodeId, report: UpdateInfo, inbound: InboundConnection) => FollowUp
  /** Called when a connection from another node closes. */
  readonly onClose: (inbound: InboundConnection) => void
  /** Handles another node's heartbeat. Returns an effect if there is more work to do. */
  readonly onHeartbeat: (from: NodeId) => Effect.Effect<void> | undefined
  /** Sends the caller the node reports that it may see, initially and after changes, until interrupted. */
  readonly announce: (connection: Connection, caller: Principal) => Effect.Effect<never>
}

/**
 * Takes over the connection of a peer that asks the node to forward its frames to another peer. `session` is
 * the id of that relay, from the peer's hello. Default: the connection is closed.
 */
export const Relay = Context.Reference<
  (connection: Connection, peer: PeerId, session: string) => Effect.Effect<void>
>("@distri/core/rpc/Relay", { defaultValue: () => () => Effect.void })

/** A connection that sends nothing, not even a ping, for this long is closed. */
const idleMaxMs = 60_000

/**
 * Serves the connection until it closes. Fails on a lost connection (the usual end), a malformed frame or a
 * failed handshake. Succeeds if the quota rejects the connection. May also succeed if a relay ends, or the
 * deny list disconnects the caller.
 *
 * `connectionId` identifies the connection within this process.
 */
export const serve = Effect.fnUntraced(function* (
  context: ServerContext,
  connection: Connection,
  connectionId: number
) {
  const proof = proofOf(connection)
  const overQuotaReason = context.quota?.acquire(proof)
  // `passes` marks the rejection as transient.
  if (overQuotaReason !== undefined)
    return yield* Handshake.reject(connection, { reason: overQuotaReason, passes: true })
  return yield* Effect.ensuring(
    handshakeAndServe(context, connection, connectionId),
    Effect.sync(() => context.quota?.release(proof))
  )
})

/**
 * Performs the handshake. Serves the caller if its key proves the identity that it claims, and its name is
 * not on the deny list (`DenyList.ts`).
 */
const handshakeAndServe = Effect.fnUntraced(function* (
  context: ServerContext,
  connection: Connection,
  connectionId: number
) {
  const { cluster, node, server } = context
  const proven = proofOf(connection)
  const denyList = yield* CurrentDenyList
  // In a hello, `seen` is the database version that the sender has applied. It lets the receiver ignore a
  // stale entry for the sender on its deny list.
  const ownAppliedVersion = denyList.versionForHello(node)
  const negotiated = yield* Handshake.accept(
    connection,
    {
      cluster,
      node,
      limits: server.connectionLimits,
      // Tells an anonymous caller (`Nothing`) that the reports list only the services that it may call.
      ...(proven._tag === "Nothing" && { tellsPart: true }),
      ...(ownAppliedVersion !== undefined && { seen: ownAppliedVersion })
    },
    ({ client, node: claimedNode, seen }) => {
      const identityOrReason = identify(withClaim(proven, client), claimedNode)
      if (typeof identityOrReason === "string") return { reason: identityOrReason }
      const name = denyListName(identityOrReason)
      return name !== undefined && denyList.has(name, appliedVersionOf(identityOrReason, seen))
        ? { reason: denialMessage(name), name }
        : undefined
    },
    context.refuseOld
  )
  const proof = withClaim(proven, negotiated.remoteHello.client)
  const identity = identify(proof, negotiated.remoteHello.node)
  // Only narrows the type: a string is a reason for rejection, and the handshake has failed with it.
  if (typeof identity === "string") return
  const name = denyListName(identity)
  const disconnect = cut(connection)
  const isLocal = proof._tag === "Local"
  const isOperator = negotiated.remoteHello.operator === true && (isLocal || proof._tag === "Node")
  const { party } = context
  const caller = { connection: connectionId, disconnect, identity, isLocal, isOperator, party }
  const { relay: relaySession } = negotiated.remoteHello
  const serving =
    relaySession !== undefined && identity._tag === "Client"
      ? (yield* Relay)(connection, identity.id, relaySession)
      : readFrames(context, connection, negotiated, caller)
  if (name === undefined) return yield* serving
  const untilDenied = denyList.awaitDenied(
    name,
    appliedVersionOf(identity, negotiated.remoteHello.seen)
  )
  yield* Effect.raceFirst(serving, Effect.andThen(untilDenied, disconnect))
})

/** Ignores the `seen` of a client, which has no database. */
const appliedVersionOf = ({ _tag }: Identity, seen: LogVersion | undefined) =>
  _tag === "Node" ? seen : undefined

/** Reads and dispatches frames until the connection closes. */
const readFrames = Effect.fnUntraced(function* (
  { announce, trackClient, onHeartbeat, onClose, onRaftFrame, onReport, server }: ServerContext,
  connection: Connection,
  { earlyFrames }: Handshake.Negotiated,
  caller: Caller
) {
  const inbound: InboundConnection = { connection, lastReceivedMs: () => lastReceivedMs }
  const requests = new ServedRequests(connection, server, caller, {
    onHeartbeat,
    onRaftFrame,
    onReport: (from, report) => onReport(from, report, inbound)
  })

  // Lets the transport read a large `Chunk` frame straight into the request's body, which saves a copy.
  connection.placeLarge?.((firstPart, restBytes) =>
    requests.bufferForChunk(Wire.chunkRequestId(firstPart), restBytes)
  )

  const { monotonicTimeNanosUnsafe } = yield* Clock.Clock
  const nowMs = () => Number(monotonicTimeNanosUnsafe()) / 1e6
  let lastReceivedMs = nowMs()
  const slice = new TimeSlice(nowMs)
  const handleFrames = Wire.handleInOrder((frame) => {
    const followUp = requests.handleFrame(frame)
    return followUp === undefined
      ? slice.afterItem()
      : Effect.timeoutOrElse(followUp, {
          duration: replyTimeout,
          orElse: () => Wire.failMalformed("the caller does not read its replies")
        })
  })
  const flushCancelled = Effect.sync(() => requests.flushCancelled())
  // `requests` holds cancellations back until a flush. `followUp` may handle more frames, so a flush
  // also follows it.
  const handleAndFlush = (frames: ReadonlyArray<Uint8Array>) => {
    const followUp = handleFrames(frames)
    requests.flushCancelled()
    return followUp === undefined ? undefined : Effect.andThen(followUp, flushCancelled)
  }
  const onFrames: FrameHandler<Wire.MalformedFrame | ConnectionLost> = (frames) => {
    lastReceivedMs = nowMs()
    slice.begin(lastReceivedMs)
    return handleAndFlush(frames)
  }
  const failWhenIdle = Effect.suspend(() => {
    const remainingMs = lastReceivedMs + idleMaxMs - nowMs()
    return remainingMs > 0
      ? Effect.sleep(remainingMs)
      : Wire.failMalformed("the caller was silent for 60 s")
  }).pipe(Effect.forever)
  const read = Effect.andThen(
    Effect.suspend(() => handleAndFlush(earlyFrames) ?? Effect.void),
    consume(connection, onFrames)
  )
  const serving = Effect.raceAllFirst([read, announce(connection, caller), failWhenIdle]).pipe(
    Effect.ensuring(Effect.sync(() => requests.cancelAll()))
  )
  yield* caller.identity._tag === "Node"
    ? Effect.ensuring(
        serving,
        Effect.sync(() => onClose(inbound))
      )
    : trackClient(serving)
})

/** The maximum number of connected clients without a key, whose proof is `Nothing`. */
const anonymousMax = 256
/** Of `connectionsMax`, the slots that clients may not take: at most half, so that some remain. */
const reservedForNodes = (connectionsMax: number) => Math.min(64, Math.floor(connectionsMax / 2))

/**
 * Limits connections by kind of caller, so that anonymous clients cannot crowd out authenticated clients, and
 * clients cannot crowd out nodes. No quota applies on a transport without authentication (`Local`).
 */
export class ConnectionQuota {
  readonly #clientsMax: number
  #anonymousClients = 0
  #allClients = 0

  constructor(connectionsMax: number) {
    this.#clientsMax = connectionsMax - reservedForNodes(connectionsMax)
  }

  /** Takes a slot until `release` is called. If no slot is free, returns the reason. */
  acquire({ _tag }: Proof): string | undefined {
    if (_tag === "Local" || _tag === "Node") return undefined
    if (_tag === "Nothing" && this.#anonymousClients >= anonymousMax)
      return `${anonymousMax} clients without a key are connected, which is the limit; use a client key`
    if (this.#allClients >= this.#clientsMax)
      return "this node has reached its limit of clients; the remaining connections are reserved for nodes"
    this.#allClients++
    if (_tag === "Nothing") this.#anonymousClients++
    return undefined
  }

  release({ _tag }: Proof): void {
    if (_tag === "Local" || _tag === "Node") return
    this.#allClients--
    if (_tag === "Nothing") this.#anonymousClients--
  }
}
