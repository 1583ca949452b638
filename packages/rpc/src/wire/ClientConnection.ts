/**
 * The client's end of a connection to a node.
 *
 * Requests are multiplexed over the connection by id. Sending is a synchronous call and the result arrives in
 * a callback, so a request needs no fiber. Cancelling a request notifies the node, which interrupts the
 * handler.
 */
import * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Tracing from "./Tracing.ts"
import type { NodeId, UpdateInfo } from "./UpdateInfo.ts"
import type { VersionMismatch } from "../request/RpcError.ts"
import type { Address } from "../transport/Address.ts"
import {
  type Connection,
  type ConnectionLost,
  consume,
  cut,
  type DialFailed,
  type FrameHandler,
  type FrameTooLarge,
  offer,
  Transport
} from "../transport/Transport.ts"
import { Duplex } from "./Duplex.ts"
import * as Handshake from "./Handshake.ts"
import { PendingRequests } from "./pendingRequests.ts"
import * as Keepalive from "./keepalive.ts"
import { denialMessage, nodeEntry } from "../request/DenyList.ts"
import { byDefault, ProvidedDenyList } from "../request/providedDenyList.ts"
import * as Wire from "./Wire.ts"

/**
 * The request will get no reply: the connection closed, or the node stopped responding and the request was
 * abandoned for a retry. If `started` is false, the request was never sent and is safe to send to another
 * node.
 */
export class RequestLost extends Schema.TaggedError<RequestLost>()("RequestLost", {
  node: Schema.String,
  started: Schema.Boolean
}) {
  override get message() {
    return `connection to ${this.node} lost ${this.started ? "after" : "before"} the request was sent`
  }
}

/** A node's reply. `head.outcome` determines what `body` contains. */
export interface Reply {
  readonly head: Wire.ReplyHead
  readonly body: Uint8Array
}

/**
 * A request with its callbacks. Unless the request is cancelled first, the connection calls either `onReply`
 * or `onLost`, once. A streaming call differs: see `onOpen`.
 */
export interface Request {
  readonly body: Uint8Array
  /** Whether the request counts toward the node's per-connection limits. If so, it is queued at the limit. */
  readonly countsTowardLimits: boolean
  /** Requests with the same text share one party's part of those limits (`base/pure/Shares.ts`). */
  readonly party?: string | undefined
  /**
   * Called after the node has been silent for 3 s. If it returns true, the connection calls `onLost`, which
   * must cancel the request. If undefined, the request waits as long as the connection is open.
   */
  readonly canRetryElsewhere: (() => boolean) | undefined
  /** Builds the head at the moment the request is sent. */
  readonly head: () => Wire.RequestHead
  readonly onReply: (reply: Reply) => void
  readonly onLost: (lost: RequestLost) => void
  /**
   * Streaming calls only: called when the node opens the stream. `onReply` is then called twice, for the
   * opening reply and for the final reply. Once the stream is open, `onLost` is not called: see `finalReply`.
   */
  readonly onOpen?: ((stream: OpenStream) => void) | undefined
}

export interface OpenStream {
  readonly node: NodeId
  readonly duplex: Duplex<unknown>
  /** The final reply, or `undefined` if the connection closed first. */
  readonly finalReply: Deferred.Deferred<Reply | undefined>
  readonly cancel: () => void
}

export interface ClientConnection {
  /** The id that the node sent in the handshake. */
  readonly node: NodeId
  /** True if the node's reports (UpdateInfo) list only the services that this process may call. */
  readonly filtersServices: boolean
  /**
   * Sends or queues a request, and returns its id. If the connection is closed, returns `undefined` and calls
   * no callback.
   */
  readonly send: (request: Request) => number | undefined
  /** Abandons a request, and notifies the node if the request was already sent. */
  readonly cancel: (id: number) => void
  /** Sends Raft messages to the node. Delivery is not acknowledged. */
  readonly sendRaft: (messages: Uint8Array) => Effect.Effect<void, RequestLost>
  /** Synchronous `sendRaft`. Returns false if the transport cannot take the frame at once. */
  readonly trySendRaft: (messages: Uint8Array) => boolean
  /** Sends the local node's status report. Delivery is not acknowledged. */
  readonly sendReport: (report: UpdateInfo) => Effect.Effect<void, RequestLost>
  /** Sends a heartbeat, which means that the last report is still current. */
  readonly sendHeartbeat: Effect.Effect<void, RequestLost>
  /** Requests the node's load, with its mean handler time for `service`. The node runs no handler. */
  readonly probe: (service: string) => Effect.Effect<Wire.LoadHead, RequestLost>
  /** Completes when no request is pending. */
  readonly awaitIdle: Effect.Effect<void>
  /** Completes when the connection closes, for any reason. */
  readonly closed: Effect.Effect<void>
}

/** Why a node could not be reached. */
export type OpenError =
  | DialFailed
  | Handshake.HandshakeFailed
  | Handshake.HelloRefused
  | VersionMismatch
  | ConnectionLost
  | FrameTooLarge

/**
 * Dials `address`, performs the handshake, and reads frames until the scope or the connection closes.
 *
 * Only nodes set `hello.node`. `onReport` receives the reports that the remote node sends about itself and
 * other nodes. `onHeartbeat` receives the remote node's heartbeats.
 */
export const open = Effect.fnUntraced(function* (
  address: Address,
  hello: Handshake.Introduction,
  onReport: OnReport,
  onHeartbeat: OnHeartbeat = () => undefined
): Effect.fn.Return<ClientConnection, OpenError, Transport | Scope.Scope> {
  const transport = yield* Transport
  const connection = yield* transport.dial(address)
  const denyList = (yield* ProvidedDenyList) ?? byDefault.list
  // With the two database versions, each end can ignore an outdated entry of its deny list (`DenyList.ts`).
  const localDatabaseVersion =
    hello.node === undefined ? undefined : denyList?.versionForHello(hello.node)
  const negotiated = yield* Handshake.exchange(connection, {
    ...hello,
    ...(localDatabaseVersion !== undefined && { seen: localDatabaseVersion })
  })
  const { remote } = connection
  const { node, seen: remoteDatabaseVersion } = negotiated.remoteHello
  if (node === undefined) {
    const issue = "expected a node, but reached a client"
    return yield* new Handshake.HandshakeFailed({ remote, issue })
  }
  const name = nodeEntry(node)
  if (denyList?.has(name, remoteDatabaseVersion))
    return yield* new Handshake.HelloRefused({ remote, reason: denialMessage(name) })
  // If this process is a node, it also disconnects when the remote node is denied later.
  if (hello.node !== undefined && denyList !== undefined)
    yield* Effect.forkScoped(
      Effect.andThen(denyList.awaitDenied(name, remoteDatabaseVersion), cut(connection))
    )
  const sendsLog = hello.node !== undefined
  return yield* startConnection(connection, node, negotiated, { onReport, onHeartbeat, sendsLog })
})

/**
 * Like `open`, but over an existing connection to the peer `name`. Peers are less trusted than nodes: a reply
 * larger than `replyMaxBytes` closes the connection.
 */
export const openToPeer = (connection: Connection, name: string, replyMaxBytes: number) =>
  Effect.flatMap(Handshake.exchange(connection, {}), (negotiated) =>
    startConnection(connection, name as NodeId, negotiated, {
      // Only nodes may send reports.
      onReport: () => connection.close,
      onHeartbeat: () => undefined,
      replyMaxBytes
    })
  )

interface Options {
  readonly onReport: OnReport
  readonly onHeartbeat: OnHeartbeat
  readonly replyMaxBytes?: number
  /** A node's pings may wait behind entries of the log, so for it any frame is a sign of life. */
  readonly sendsLog?: boolean
}
/** `ageMs` is the time since the sender, `from`, last heard from the node that `info` describes. */
type OnReport = (info: UpdateInfo, ageMs: number, from: NodeId) => Effect.Effect<void>
type OnHeartbeat = (node: NodeId) => Effect.Effect<void> | undefined
/**
 * Sends a frame without blocking. The frame consists of the first `headBytes` of `head`, followed by `body`.
 * If the transport cannot take the frame at once, a forked fiber sends it.
 */
type Push = (head: Uint8Array, body?: Uint8Array, headBytes?: number) => void

/** A larger body follows in chunks: `PendingRequests` calls `upload` for it. */
const inlinePartOf = (body: Uint8Array) => (body.length <= Wire.inlineMaxBytes ? body : noBytes)

/** Starts the fibers that read frames and keep the connection alive, and returns the connection. */
const startConnection = Effect.fnUntraced(function* (
  connection: Connection,
  node: NodeId,
  { limits, earlyFrames, remoteHello }: Handshake.Negotiated,
  { onHeartbeat, onReport, replyMaxBytes = Infinity, sendsLog = false }: Options
) {
  const clock = yield* Clock.Clock
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const push: Push = (head, body = noBytes, headBytes = head.length) => {
    if (offer(connection, head, headBytes, body)) return
    fork(Effect.ignore(connection.send(head.slice(0, headBytes), body)))
  }
  let lastReceivedMs = nowMs()
  const pending: PendingRequests = new PendingRequests({
    limits,
    replyMaxBytes,
    onReport: (info, ageMs) => onReport(info, ageMs, node),
    onHeartbeat: () => onHeartbeat(node),
    lastReceivedMs: () => lastReceivedMs,
    lostError: (started) => new RequestLost({ node, started }),
    defer: (callback) => fork(Effect.andThen(Effect.yieldNow, Effect.sync(callback))),
    send: (id, request) => {
      const [head, body] = [request.head(), inlinePartOf(request.body)]
      if (connection.pass?.({ _tag: "Request", id, head, body } satisfies Wire.Message)) return
      const headBytes = Wire.writeRequest(id, head)
      push(Wire.headBuffer, body, headBytes)
    },
    open: (id) => ({
      node,
      duplex: new Duplex(connection, id),
      finalReply: Deferred.makeUnsafe(),
      cancel: () => client.cancel(id)
    }),
    upload: (id, body) => fork(Effect.ignore(sendChunks(connection, pending, id, body)))
  })
  // Lets the transport read a chunk of a large reply directly into that reply's buffer.
  connection.placeLarge?.((firstPart, restBytes) =>
    pending.bufferForChunk(Wire.chunkRequestId(firstPart), restBytes)
  )

  const closed = yield* Deferred.make<void>()
  const handleFrames = Wire.handleInOrder((frame) => pending.handleFrame(frame))
  const onFrames: FrameHandler<Wire.MalformedFrame> = (frames) => {
    lastReceivedMs = nowMs()
    return handleFrames(frames)
  }
  // `earlyFrames` arrived together with the hello, so they come first.
  yield* Effect.suspend(() => handleFrames(earlyFrames) ?? Effect.void).pipe(
    Effect.andThen(consume(connection, onFrames)),
    Effect.ignore,
    Effect.ensuring(
      Effect.suspend(() => {
        Deferred.doneUnsafe(closed, Exit.void)
        pending.failAll()
        return connection.close
      })
    ),
    Effect.forkScoped
  )

  const client = make(connection, node, pending, push, closed, remoteHello)
  // No request has id 0, so interrupting it only resets the node's idle timeout.
  const sendKeepalive = () => push(Wire.encodeInterrupt(0))
  const heardAtMs = () => (sendsLog ? undefined : pending.unansweredSinceMs) ?? lastReceivedMs
  yield* Effect.raceAllFirst([
    Keepalive.closeWhenSilent(client, sendKeepalive, heardAtMs, nowMs, connection.close),
    Keepalive.failOverWhenSilent(client, pending, () => nowMs() - heardAtMs()),
    client.closed
  ]).pipe(Effect.forkScoped)
  return client
})

const make = (
  connection: Connection,
  node: NodeId,
  pending: PendingRequests,
  push: Push,
  closed: Deferred.Deferred<void>,
  remoteHello: Handshake.Hello
): ClientConnection => {
  const sendIfOpen = <A, E>(send: () => Effect.Effect<A, E>) =>
    Effect.suspend(() =>
      Deferred.isDoneUnsafe(closed)
        ? Effect.fail(new RequestLost({ node, started: false }))
        : Effect.mapError(send(), () => new RequestLost({ node, started: true }))
    )
  return {
    node,
    filtersServices: remoteHello.tellsPart === true,
    awaitIdle: Effect.gen(function* () {
      while (pending.size > 0) yield* Effect.sleep("10 millis")
    }),
    closed: Deferred.await(closed),
    send: (request) => (Deferred.isDoneUnsafe(closed) ? undefined : pending.add(request)),
    cancel: (id) => {
      if (pending.cancel(id)) push(Wire.encodeInterrupt(id))
    },
    sendRaft: (messages) => sendIfOpen(() => connection.send(Wire.encodeLog(), messages)),
    trySendRaft: (messages) => {
      const head = Wire.encodeLog()
      return offer(connection, head, head.length, messages, /* flush */ "now")
    },
    sendReport: (report) =>
      sendIfOpen(() => {
        const { body, head } = Wire.encodeNode(report, /* ageMs */ 0)
        return connection.send(head, body)
      }),
    sendHeartbeat: sendIfOpen(() => connection.send(Wire.encodeAlive())),
    probe: (service) =>
      sendIfOpen(() => {
        const [id, reply] = pending.probe()
        return Effect.ignore(connection.send(Wire.encodeProbe(id, service))).pipe(
          Effect.andThen(Deferred.await(reply)),
          Effect.ensuring(Effect.sync(() => pending.cancelProbe(id)))
        )
      })
  }
}

const noBytes = new Uint8Array()

/** Sends one request and waits for its reply. */
export const sendRequest = (
  connection: ClientConnection,
  request: {
    readonly target: Wire.Target
    readonly body: Uint8Array
    readonly remainingMs: number
    readonly countsTowardLimits?: boolean
    readonly canRetryElsewhere?: () => boolean
    readonly onOpen?: Request["onOpen"]
    readonly headers?: Wire.RequestHead["headers"]
  }
): Effect.Effect<Reply, RequestLost> =>
  Effect.withFiber(({ context }) =>
    Effect.callback((resume) => {
      const {
        body,
        countsTowardLimits = false,
        canRetryElsewhere,
        onOpen,
        remainingMs,
        target
      } = request
      const id = connection.send({
        body,
        countsTowardLimits,
        canRetryElsewhere,
        onOpen,
        head: () => ({
          target,
          size: body.length,
          remainingMs,
          // Claims to have seen no database version (see `RequestHead` in `Head.ts`).
          log: "",
          seen: 0,
          idempotencyKey: undefined,
          traceparent: Tracing.toTraceparent(Tracing.spanOf(context)),
          headers: request.headers
        }),
        onReply: (reply) => resume(Effect.succeed(reply)),
        onLost: (lost) => {
          // A request that is abandoned for a retry (`canRetryElsewhere`) stays pending until cancelled.
          connection.cancel(id!)
          resume(Effect.fail(lost))
        }
      })
      if (id !== undefined) return Effect.sync(() => connection.cancel(id))
      return void resume(Effect.fail(new RequestLost({ node: connection.node, started: false })))
    })
  )

/** Sends a body that is too large for the request's own frame, as a series of chunks. */
const sendChunks = (
  connection: Connection,
  pending: PendingRequests,
  id: number,
  body: Uint8Array
): Effect.Effect<void, ConnectionLost> =>
  Effect.gen(function* () {
    for (const part of Wire.chunks(body)) {
      // The reply can arrive before the last chunk is sent, for example if the node starts draining.
      if (!pending.has(id)) return
      yield* connection.send(Wire.encodeChunk(id), part)
    }
  })
