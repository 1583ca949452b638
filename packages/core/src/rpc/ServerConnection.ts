/**
 * Serves one connection: greets, takes frames in, and sends answers back.
 *
 * Reading never waits for a handler: a request is given to the `Server`, which responds when it
 * has ended. When the connection ends, everything it asked for is cancelled (CL13).
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { PeerId } from "../transport/PeerId.ts"
import * as Handshake from "./Handshake.ts"
import { type Principal, identify, type Identity } from "./Access.ts"
import type { Caller, Server } from "./Server.ts"
import { local, type Proof } from "../transport/Proof.ts"
import * as Wire from "./Wire.ts"
import { type Connection, type ConnectionLost, consume, type Take } from "../transport/Transport.ts"
import { malformed, replyMax, ServedRequests, type FollowUp } from "./internal/servedRequests.ts"
import { CurrentRefusedNames, nameOf, refusalOfName, type Seen } from "./RefusedNames.ts"
import type { NodeId, UpdateInfo } from "./UpdateInfo.ts"

/**
 * The answer to a frame of messages: `issue` says why the connection should be closed.
 *
 * @category models
 */
export type Received = undefined | { readonly issue: string }

/**
 * A connection of a node to this one. `heardMs`: when it last said something, by the monotonic clock.
 *
 * @category models
 */
export interface InboundConnection {
  readonly connection: Connection
  readonly heardMs: () => number
}

/** What the sessions of a node share. @category models */
export interface ServerContext {
  readonly node: NodeId
  readonly cluster: string
  readonly server: Server["Service"]
  /** Absent: there is room for all that the transport takes. */
  readonly quota?: ConnectionQuota
  /** Counts the session of a client while it runs. */
  readonly counted: <A, E>(session: Effect.Effect<A, E>) => Effect.Effect<A, E>
  /** Takes messages of the log from a node; an issue ends the connection. */
  readonly onLog: (from: NodeId, messages: Uint8Array) => Received
  /** Takes what a node says of itself on `way`. */
  readonly onReport: (from: NodeId, report: UpdateInfo, way: InboundConnection) => FollowUp
  /** The connection of a node has ended. */
  readonly onEnd: (way: InboundConnection) => void
  /** The last report of a node still holds. Returns what is to do for that, if anything. */
  readonly onAlive: (from: NodeId) => Effect.Effect<void> | undefined
  /** Tells the caller what it may know of the cloud, now and after changes, until interrupted. */
  readonly announce: (
    connection: Connection,
    protocol: number,
    caller: Principal
  ) => Effect.Effect<never>
}

/**
 * Takes over the connection of a peer whose hello names a session. Default: the connection is closed.
 *
 * @category references
 */
export const Relay = Context.Reference<
  (connection: Connection, peer: PeerId, session: string) => Effect.Effect<void>
>("@distri/core/rpc/Relay", { defaultValue: () => () => Effect.void })

/** A connection that sends nothing, not even a ping, for this long is closed. */
const idleMaxMs = 60_000

/**
 * Runs the session until the connection ends. Fails with what ended it: a lost connection is the
 * usual case, a malformed frame closes it.
 *
 * `number` names the connection in this process.
 *
 * @category constructors
 * @since 0.1.0
 */
export const serve = Effect.fnUntraced(function* (
  context: ServerContext,
  connection: Connection,
  number: number
) {
  const { proof = local } = connection
  const full = context.quota?.enter(proof)
  if (full !== undefined) return yield* Handshake.refuse(connection, { reason: full, passes: true })
  return yield* Effect.ensuring(
    greet(context, connection, number),
    Effect.sync(() => context.quota?.leave(proof))
  )
})

/** Serves the caller, if its hello fits to what is proved of it, and its name is not refused. */
const greet = Effect.fnUntraced(function* (
  context: ServerContext,
  connection: Connection,
  number: number
) {
  const { cluster, node, server } = context
  const { proof = local } = connection
  const names = yield* CurrentRefusedNames
  const seen = names.seenBy(node)
  const greeting = yield* Handshake.answer(
    connection,
    {
      cluster,
      node,
      limits: server.connectionLimits,
      ...(proof._tag === "Nothing" && { tellsPart: true }),
      ...(seen !== undefined && { seen })
    },
    ({ node, seen }) => {
      const identity = identify(proof, node)
      if (typeof identity === "string") return { reason: identity }
      const name = nameOf(identity)
      return name !== undefined && names.has(name, seenOf(identity, seen))
        ? { reason: refusalOfName(name), name }
        : undefined
    }
  )
  const identity = identify(proof, greeting.theirs.node)
  if (typeof identity === "string") return
  const name = nameOf(identity)
  const disconnect = connection.cut ?? connection.close
  const caller = { connection: number, disconnect, identity, isLocal: proof._tag === "Local" }
  const { relay } = greeting.theirs
  const session =
    relay !== undefined && identity._tag === "Client"
      ? (yield* Relay)(connection, identity.id, relay)
      : run(context, connection, greeting, caller)
  if (name === undefined) return yield* session
  const refused = names.until(name, seenOf(identity, greeting.theirs.seen))
  yield* Effect.raceFirst(session, Effect.andThen(refused, disconnect))
})

/** Only a node has a copy of the database. */
const seenOf = ({ _tag }: Identity, seen: Seen | undefined) => (_tag === "Node" ? seen : undefined)

/** Takes frames in until the connection ends. */
const run = Effect.fnUntraced(function* (
  { announce, counted, onAlive, onEnd, onLog, onReport, server }: ServerContext,
  connection: Connection,
  { protocol, rest }: Handshake.Greeting,
  caller: Caller
) {
  const way: InboundConnection = { connection, heardMs: () => heardMs }
  const requests = new ServedRequests(connection, Wire.headsOf(protocol), server, caller, {
    onAlive,
    onLog,
    onReport: (from, report) => onReport(from, report, way)
  })

  connection.placeLarge?.((first, bytes) => requests.place(Wire.chunkOf(first), bytes))

  const { monotonicTimeNanosUnsafe } = yield* Clock.Clock
  const nowMs = () => Number(monotonicTimeNanosUnsafe()) / 1e6
  let heardMs = nowMs()
  const takeAll = Wire.inOrder((frame) => {
    const more = requests.take(frame)
    return more === undefined
      ? undefined
      : Effect.timeoutOrElse(more, {
          duration: replyMax,
          orElse: () => malformed("it does not read what it asked for")
        })
  })
  const endGivenUp = Effect.sync(() => requests.endGivenUp())
  const takeRead = (frames: ReadonlyArray<Uint8Array>) => {
    const more = takeAll(frames)
    requests.endGivenUp()
    return more === undefined ? undefined : Effect.andThen(more, endGivenUp)
  }
  const take: Take<Wire.MalformedFrame | ConnectionLost> = (frames) => {
    heardMs = nowMs()
    return takeRead(frames)
  }
  const silent = Effect.suspend(() => {
    const leftMs = heardMs + idleMaxMs - nowMs()
    return leftMs > 0 ? Effect.sleep(leftMs) : malformed("it was silent for 60 s")
  }).pipe(Effect.forever)
  const read = Effect.andThen(
    Effect.suspend(() => takeRead(rest) ?? Effect.void),
    consume(connection, take)
  )
  const session = Effect.raceAllFirst([read, announce(connection, protocol, caller), silent]).pipe(
    Effect.ensuring(Effect.sync(() => requests.cancelAll()))
  )
  yield* caller.identity._tag === "Node"
    ? Effect.ensuring(
        session,
        Effect.sync(() => onEnd(way))
      )
    : counted(session)
})

/** Clients without a key that are connected at once. */
const anonymousMax = 256
/** Connections that only nodes get. */
const keptForNodes = 64

/**
 * Counts the connections of a node that has a key, so that callers without a key leave room for
 * the others, and clients for nodes. Without a key all are `Local`, and alike.
 */
export class ConnectionQuota {
  readonly #connectionsMax: number
  #anonymous = 0
  #clients = 0

  constructor(connectionsMax: number) {
    this.#connectionsMax = connectionsMax
  }

  /** Why there is no room for one more, or nothing: then it counts until it has left. */
  enter({ _tag }: Proof): string | undefined {
    if (_tag === "Local" || _tag === "Node") return undefined
    if (_tag === "Nothing" && this.#anonymous >= anonymousMax)
      return `${anonymousMax} clients without a key are connected, and a node takes no more; use a client key`
    if (this.#clients >= this.#connectionsMax - keptForNodes)
      return "this node has as many clients as it takes; the rest of its connections is for nodes"
    this.#clients++
    if (_tag === "Nothing") this.#anonymous++
    return undefined
  }

  leave({ _tag }: Proof): void {
    if (_tag === "Local" || _tag === "Node") return
    this.#clients--
    if (_tag === "Nothing") this.#anonymous--
  }
}
