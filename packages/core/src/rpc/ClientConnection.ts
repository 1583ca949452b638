/**
 * The client's end of a connection to a node.
 *
 * All requests share the connection and are told apart by number. Sending one is a plain call, and so
 * is hearing how it ended: no fiber waits for an answer. A request that nobody waits for any more tells
 * the node, which interrupts the handler.
 */
import * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type { NodeId, UpdateInfo } from "./UpdateInfo.ts"
import type { VersionMismatch } from "./RpcError.ts"
import type { Address } from "../transport/Address.ts"
import {
  type Connection,
  type ConnectionLost,
  consume,
  type DialFailed,
  type FrameTooLarge,
  type Take,
  Transport
} from "../transport/Transport.ts"
import { Duplex } from "./Duplex.ts"
import * as Handshake from "./Handshake.ts"
import { PendingRequests } from "./internal/pendingRequests.ts"
import * as Keepalive from "./internal/keepalive.ts"
import { CurrentRefusedNames, nodeName, refusalOfName } from "./RefusedNames.ts"
import * as Wire from "./Wire.ts"

/**
 * The connection broke before the answer came, or the node stands still and the request may be made
 * again. `started: false`: the request never left, so it may go elsewhere at once.
 *
 * @category errors
 * @since 0.1.0
 */
export class RequestLost extends Schema.TaggedError<RequestLost>()("RequestLost", {
  node: Schema.String,
  started: Schema.Boolean
}) {
  override get message() {
    return `${this.node} was lost ${this.started ? "while it worked" : "before it got the request"}`
  }
}

/** A node's answer. `head.outcome` says what `body` is. @category models */
export interface Reply {
  readonly head: Wire.ReplyHead
  readonly body: Uint8Array
}

/**
 * A request, and who hears how it ends: one of `answered` and `failed` is called, once, unless the
 * request is cancelled first.
 *
 * @category models
 */
export interface Request {
  readonly body: Uint8Array
  /** Whether the node counts it as load. If so, it waits here while the node has no room for it. */
  readonly isLoad: boolean
  /**
   * Asked once the node was silent for 3 s: whether the request is better made again elsewhere.
   * Undefined: it waits as long as the connection lasts.
   */
  readonly canRetryElsewhere: (() => boolean) | undefined
  /** Called when the request leaves. `size` is the body's. */
  readonly head: () => Wire.RequestHead
  readonly answered: (reply: Reply) => void
  readonly failed: (lost: RequestLost) => void
  /** Of a call that streams: the node has opened it. `answered` hears of this reply and of the last one. */
  readonly opened?: ((stream: OpenStream) => void) | undefined
}

/** @category models */
export interface OpenStream {
  readonly node: NodeId
  readonly duplex: Duplex<unknown>
  /** The reply that ends it. `undefined`: the connection broke. */
  readonly last: Deferred.Deferred<Reply | undefined>
  readonly cancel: () => void
}

/**
 * @category models
 * @since 0.1.0
 */
export interface ClientConnection {
  /** The node at the other end, as it names itself. */
  readonly node: NodeId
  /** The protocol that both sides speak. */
  readonly protocol: number
  /** The node tells this process only of the services that it may call. */
  readonly tellsPart: boolean
  /** Sends a request, and returns its number. `undefined`: the connection is over, and it hears nothing. */
  readonly send: (request: Request) => number | undefined
  /** Nobody waits for the answer any more: the node hears of it. */
  readonly cancel: (id: number) => void
  /** Hands messages of the log to the node. Nobody says whether they arrived. */
  readonly post: (messages: Uint8Array) => Effect.Effect<void, RequestLost>
  /** As `post`, at once and without an effect. `false`: there is no room, or the connection is over. */
  readonly offer: (messages: Uint8Array) => boolean
  /** Hands it what this node reports about itself. Nobody says whether it arrived. */
  readonly tell: (report: UpdateInfo) => Effect.Effect<void, RequestLost>
  /** Tells it that the last report of this node still holds. */
  readonly alive: Effect.Effect<void, RequestLost>
  /** Asks for the node's load; the connection answers, no handler runs. */
  readonly probe: (service: string) => Effect.Effect<Wire.LoadHead, RequestLost>
  /** Ends when no request waits for an answer. */
  readonly settled: Effect.Effect<void>
  /** Ends when the connection has ended, for whatever reason. */
  readonly lost: Effect.Effect<void>
}

/** Why a node could not be reached. @category errors */
export type OpenError =
  | DialFailed
  | Handshake.HandshakeFailed
  | Handshake.HelloRefused
  | VersionMismatch
  | ConnectionLost
  | FrameTooLarge

/**
 * Dials `address`, greets, and serves the connection until the scope closes or it breaks.
 *
 * `ours.node` is set by nodes. `onNode` gets what the node, `from`, reports about itself and the others,
 * `onAlive` that its last report about itself still holds.
 *
 * @category constructors
 * @since 0.1.0
 */
export const open = Effect.fnUntraced(function* (
  address: Address,
  ours: Pick<Handshake.Hello, "cluster" | "node">,
  onNode: OnNode,
  onAlive: OnAlive = () => undefined
): Effect.fn.Return<ClientConnection, OpenError, Transport | Scope.Scope> {
  const transport = yield* Transport
  const connection = yield* transport.dial(address)
  const names = yield* CurrentRefusedNames
  const ownSeen = ours.node === undefined ? undefined : names.seenBy(ours.node)
  const greeting = yield* Handshake.exchange(connection, {
    ...ours,
    ...(ownSeen !== undefined && { seen: ownSeen })
  })
  const { remote } = connection
  const { node, seen } = greeting.theirs
  if (node === undefined) {
    const issue = "it says that it is a client"
    return yield* new Handshake.HandshakeFailed({ remote, issue })
  }
  const name = nodeName(node)
  if (names.has(name, seen))
    return yield* new Handshake.HelloRefused({ remote, reason: refusalOfName(name) })
  // A client has no list of its own.
  if (ours.node !== undefined)
    yield* Effect.forkScoped(
      Effect.andThen(names.until(name, seen), connection.cut ?? connection.close)
    )
  return yield* serve(connection, node, greeting, { onNode, onAlive })
})

/**
 * Greets the peer `name` on a connection that is open, and serves it until the scope closes or it breaks.
 * A peer is not trusted as a node is: a reply above `replyMaxBytes` ends the connection.
 *
 * @category constructors
 */
export const toPeer = (connection: Connection, name: string, replyMaxBytes: number) =>
  Effect.flatMap(Handshake.exchange(connection, {}), (greeting) =>
    serve(connection, name as NodeId, greeting, {
      onNode: () => connection.close,
      onAlive: () => undefined,
      replyMaxBytes
    })
  )

interface Options {
  readonly onNode: OnNode
  readonly onAlive: OnAlive
  readonly replyMaxBytes?: number
}
type OnNode = (info: UpdateInfo, ageMs: number, from: NodeId) => Effect.Effect<void>
type OnAlive = (node: NodeId) => Effect.Effect<void> | undefined
/** Sends a frame, now or later. Who does not read must not hold up who sends. */
type Push = (frame: Uint8Array, body?: Uint8Array, length?: number) => void

/** Takes frames in until the scope closes or the connection breaks. */
const serve = Effect.fnUntraced(function* (
  connection: Connection,
  node: NodeId,
  { limits, protocol, rest, theirs }: Handshake.Greeting,
  { onAlive, onNode, replyMaxBytes = Infinity }: Options
) {
  const clock = yield* Clock.Clock
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const heads = Wire.headsOf(protocol)
  const push: Push = (frame, body = nothing, length = frame.length) => {
    if (connection.offer?.(frame, length, body) === true) return
    fork(Effect.ignore(connection.send(frame.slice(0, length), body)))
  }
  const pending: PendingRequests = new PendingRequests({
    heads,
    limits,
    replyMaxBytes,
    onNode: (info, ageMs) => onNode(info, ageMs, node),
    onAlive: () => onAlive(node),
    lost: (started) => new RequestLost({ node, started }),
    later: (goOn) => fork(Effect.andThen(Effect.yieldNow, Effect.sync(goOn))),
    leave: (id, request) => {
      const { body } = request
      const length = Wire.writeRequest(heads, id, request.head())
      push(Wire.written, body.length <= Wire.inlineMaxBytes ? body : nothing, length)
    },
    open: (id) => ({
      node,
      duplex: new Duplex(connection, id),
      last: Deferred.makeUnsafe(),
      cancel: () => client.cancel(id)
    }),
    upload: (id, body) => fork(Effect.ignore(upload(connection, () => pending.has(id), id, body)))
  })
  connection.placeLarge?.((first, bytes) => pending.place(Wire.chunkOf(first), bytes))

  const lost = yield* Deferred.make<void>()
  let heardMs = nowMs()
  const takeAll = Wire.inOrder((frame) => pending.take(frame))
  const take: Take<Wire.MalformedFrame> = (frames) => {
    heardMs = nowMs()
    return takeAll(frames)
  }
  yield* Effect.suspend(() => takeAll(rest) ?? Effect.void).pipe(
    Effect.andThen(consume(connection, take)),
    Effect.ignore,
    Effect.ensuring(
      Effect.suspend(() => {
        Deferred.doneUnsafe(lost, Exit.void)
        pending.failAll()
        return connection.close
      })
    ),
    Effect.forkScoped
  )

  const tellsPart = theirs.tellsPart === true
  const client = make({ connection, lost, node, pending, protocol, push, tellsPart })
  // No request has the number 0: it only says that somebody is here.
  const speak = () => push(Wire.encodeInterrupt(0))
  yield* Effect.raceAllFirst([
    Keepalive.end(client, speak, () => heardMs, nowMs, connection.close),
    Keepalive.release(client, pending, () => nowMs() - heardMs),
    client.lost
  ]).pipe(Effect.forkScoped)
  return client
})

const make = ({
  connection,
  lost,
  node,
  pending,
  protocol,
  push,
  tellsPart
}: {
  readonly connection: Connection
  readonly lost: Deferred.Deferred<void>
  readonly node: NodeId
  readonly pending: PendingRequests
  readonly protocol: number
  readonly push: Push
  readonly tellsPart: boolean
}): ClientConnection => {
  const whenOpen = <A, E>(send: () => Effect.Effect<A, E>) =>
    Effect.suspend(() =>
      Deferred.isDoneUnsafe(lost)
        ? Effect.fail(new RequestLost({ node, started: false }))
        : Effect.mapError(send(), () => new RequestLost({ node, started: true }))
    )
  return {
    node,
    protocol,
    tellsPart,
    settled: Effect.sync(() => pending.size === 0).pipe(
      Effect.repeat({ until: (none) => none, schedule: Schedule.spaced("10 millis") }),
      Effect.asVoid
    ),
    lost: Deferred.await(lost),
    send: (request) => (Deferred.isDoneUnsafe(lost) ? undefined : pending.add(request)),
    cancel: (id) => {
      if (pending.forget(id)) push(Wire.encodeInterrupt(id))
    },
    post: (messages) => whenOpen(() => connection.send(Wire.encodeLog(), messages)),
    offer: (messages) => {
      const head = Wire.encodeLog()
      return connection.offer?.(head, head.length, messages, "now") === true
    },
    tell: (report) =>
      whenOpen(() => {
        const { body, head } = Wire.encodeNode(report, 0)
        return connection.send(head, body)
      }),
    alive: whenOpen(() => connection.send(Wire.encodeAlive())),
    probe: (service) =>
      whenOpen(() => {
        const [id, probe] = pending.probe()
        return Effect.ignore(connection.send(Wire.encodeProbe(id, service))).pipe(
          Effect.andThen(Deferred.await(probe)),
          Effect.ensuring(Effect.sync(() => pending.forgetProbe(id)))
        )
      })
  }
}

const nothing = new Uint8Array()

/**
 * Sends one request and waits for its answer.
 *
 * @category combinators
 */
export const ask = (
  to: ClientConnection,
  request: {
    readonly target: Wire.Target
    readonly body: Uint8Array
    readonly remainingMs: number
    readonly isLoad?: boolean
    readonly canRetryElsewhere?: () => boolean
    readonly opened?: Request["opened"]
  }
): Effect.Effect<Reply, RequestLost> =>
  Effect.callback((resume) => {
    const { body, isLoad = false, canRetryElsewhere, opened, remainingMs, target } = request
    const id = to.send({
      body,
      isLoad,
      canRetryElsewhere,
      opened,
      head: () => ({
        target,
        size: body.length,
        remainingMs,
        log: "",
        seen: 0,
        idempotencyKey: undefined
      }),
      answered: (reply) => resume(Effect.succeed(reply)),
      failed: (lost) => {
        to.cancel(id!)
        resume(Effect.fail(lost))
      }
    })
    if (id !== undefined) return Effect.sync(() => to.cancel(id))
    return void resume(Effect.fail(new RequestLost({ node: to.node, started: false })))
  })

const upload = (
  connection: Connection,
  isWanted: () => boolean,
  id: number,
  body: Uint8Array
): Effect.Effect<void, ConnectionLost> =>
  Effect.gen(function* () {
    for (const part of Wire.chunks(body, 0)) {
      // The answer may come before the last part: a refusal, or a node that is leaving.
      if (!isWanted()) return
      yield* connection.send(Wire.encodeChunk(id), part)
    }
  })
