/**
 * Connects to other peers, and calls their services. All calls to one peer share a connection.
 *
 * A connection is direct, or passes through a node, the relay. `rendezvous.ts` dials both routes.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as RcMap from "effect/RcMap"
import type * as Scope from "effect/Scope"
import { UnknownOutcome } from "@distri/rpc/calls/CallError"
import type { CallOptions } from "@distri/rpc/calls/CallOptions"
import { callerOf } from "@distri/rpc/calls/caller"
import * as Streaming from "@distri/rpc/calls/streaming"
import * as ServiceCodec from "@distri/rpc/wire/ServiceCodec"
import { millisOf } from "@distri/rpc/base/millisOf"
import * as ClientConnection from "@distri/rpc/wire/ClientConnection"
import { isTraced, refuseInCaller } from "@distri/rpc/service/rpcFeatures"
import { DeadlineExceeded, type RpcError } from "@distri/rpc/request/RpcError"
import { timeLeft } from "@distri/rpc/request/RequestContext"
import type * as Service from "@distri/rpc/service/Service"
import * as Tracing from "@distri/rpc/wire/Tracing"
import type { Address } from "@distri/rpc/transport/Address"
import type { Connection } from "@distri/rpc/transport/Transport"
import type { PeerId } from "@distri/rpc/transport/PeerId"
import { randomId } from "../bytes.ts"
import { checkCall } from "../peerOptions.ts"
import type { Path } from "../Operations.ts"
import { PeerUnreachable } from "../PeerError.ts"
import { ConnectPeer, relayLimitReason } from "../Protocol.ts"
import type { Rendezvous } from "./rendezvous.ts"
import { CloudCalls } from "./CloudCalls.ts"

/** Allows a body of 16 MiB, plus 1 MiB of encoding overhead. */
const replyMaxBytes = 17 * 1024 * 1024
/** A connection without calls is closed after this time, which frees its slot at the relay. */
const idleTimeout = "20 seconds"
/** The maximum number of connection attempts. The second asks the cloud for another relay. */
const connectAttemptsMax = 2
/** How many times a request is resent after its connection breaks. */
const resendsMax = 1

export interface PeerConnection {
  /** The name of the other peer, from the proof of the connection. Its id, if the proof has no name. */
  readonly name: string
  readonly path: Path
  readonly connection: ClientConnection.ClientConnection
}

export type Connections = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* (rendezvous: Rendezvous) {
  const scope = yield* Effect.scope
  /** The peers whose latest connection went through a relay. */
  const relayedPeers = new Set<PeerId>()
  /** Makes the next call reconnect. Running calls keep their connection. */
  const invalidate = (peer: PeerId): Effect.Effect<void> =>
    Effect.suspend(() => {
      relayedPeers.delete(peer)
      return RcMap.invalidate(pool, peer)
    })
  const invalidateRelayed = Effect.suspend(() =>
    Effect.forEach([...relayedPeers], invalidate, { discard: true })
  )
  const pool = yield* RcMap.make({
    lookup: (peer: PeerId) =>
      connect(rendezvous, peer, invalidateRelayed).pipe(
        Effect.tap(({ path }) =>
          Effect.sync(() =>
            path === "relayed" ? relayedPeers.add(peer) : relayedPeers.delete(peer)
          )
        ),
        // `RcMap` would cache the failure. Forked, because `invalidate` interrupts this fiber.
        Effect.tapError(() => Effect.forkIn(invalidate(peer), scope, { startImmediately: true }))
      ),
    idleTimeToLive: idleTimeout
  })
  return { invalidate, get: (peer: PeerId) => RcMap.get(pool, peer) }
})

/**
 * Exchanges addresses with the peer through the cloud, and tries all routes. Keeps the first connection
 * that completes the handshake, until the scope closes.
 */
const connect = Effect.fnUntraced(function* (
  { addresses, register }: Rendezvous,
  peer: PeerId,
  invalidateRelayed: Effect.Effect<void>
) {
  const { call } = yield* CloudCalls
  const firstConnection = yield* Deferred.make<PeerConnection>()
  const scopeClosed = Latch.makeUnsafe(false)
  yield* Effect.addFinalizer(() => scopeClosed.open)
  /** Runs for each route that connects. Returning closes the connection, so only the first one waits. */
  const onConnection = Effect.fnUntraced(function* (rawConnection: Connection, path: Path) {
    const name = rawConnection.proof?._tag === "Client" ? rawConnection.proof.name : peer
    const connection = yield* ClientConnection.openToPeer(rawConnection, name, replyMaxBytes)
    if (yield* Deferred.succeed(firstConnection, { name, path, connection }))
      yield* Effect.race(connection.closed, scopeClosed.await)
  }, Effect.scoped)

  const failureByRoute = new Map<string, string>()
  /** For the error message: the peer's id, until the cloud has reported its name. */
  let peerName: string = peer
  let previousRelay: Address | undefined
  for (let attempt = 0; attempt < connectAttemptsMax; attempt++) {
    // The id of this attempt, by which both peers recognize its connections. Not a write session.
    const session = yield* randomId
    const dial = yield* register({ session, peer, side: "caller", onConnection })
    const connectReply: Service.Success<typeof ConnectPeer> = yield* call(ConnectPeer, {
      session,
      to: peer,
      addresses: addresses(),
      avoid: previousRelay
    })
    peerName = connectReply.name
    if (connectReply.answer === null) {
      failureByRoute.set("through the cloud", "it did not answer")
      break
    }
    previousRelay = connectReply.answer.relay
    // `dial` completes once every route has ended, and returns their failures.
    const dialFiber = yield* Effect.forkScoped(dial(connectReply.answer))
    // Wait before giving up: the other peer may have dialled this one, with its handshake still to come.
    const dialFailures = Effect.tap(Fiber.join(dialFiber), () => Effect.sleep("1 second"))
    const outcome = yield* Effect.race(Deferred.await(firstConnection), dialFailures)
    if ("connection" in outcome) return outcome
    for (const { way, why } of outcome) failureByRoute.set(way, why)
    // If this peer has used up its slots at the relay, it releases its other relayed connections.
    if (outcome.some(({ why }) => why === relayLimitReason)) yield* invalidateRelayed
  }
  return yield* new PeerUnreachable({
    peer: peerName,
    tried: Array.from(failureByRoute, ([way, why]) => ({ way, why }))
  })
})

/** Sends one request. If the other peer rejects its encoding, resends it in one that the peer accepts. */
const sendNegotiatingEncoding = (
  { connection }: PeerConnection,
  service: Service.Any,
  payload: unknown,
  options: { readonly remainingMs: number } & Pick<ClientConnection.Request, "onOpen">
) =>
  Effect.gen(function* () {
    const { encode, countsTowardLimits, renegotiate } = ServiceCodec.of(service)
    // Headers only: no peer accepts a user, so none learns one.
    const caller = callerOf(yield* Effect.context<never>(), service._tag, undefined)
    if (caller instanceof Error) return yield* caller
    while (true) {
      const request = yield* encode(payload, connection)
      const reply = yield* ClientConnection.sendRequest(connection, {
        ...request,
        ...options,
        countsTowardLimits,
        headers: caller?.headers
      })
      if (reply.head.refusal === undefined) return { request, reply }
      if (!renegotiate(connection, request, reply)) return yield* reply.head.refusal
    }
  })

/** Calls a service on an open connection, with a timeout. If the connection breaks, does not reconnect. */
export const callOnConnection = <S extends Service.Any>(
  peerConnection: PeerConnection,
  service: S,
  payload: Service.Payload<S>,
  remainingMs: number
): Effect.Effect<Service.Success<S>, Service.Error<S> | RpcError | ClientConnection.RequestLost> =>
  sendNegotiatingEncoding(peerConnection, service, payload, { remainingMs }).pipe(
    Effect.flatMap(({ request, reply }) => request.codecs.decode(reply)),
    Effect.timeoutOrElse({
      duration: remainingMs,
      orElse: () => Effect.fail(new DeadlineExceeded({ service: service._tag, started: true }))
    }),
    (call) => Tracing.withCallSpan(call, service._tag)
  )

type CallArguments = [
  peer: PeerId,
  service: Service.Any,
  payload: unknown,
  options?: Pick<CallOptions, "timeout"> | undefined
]

/** Implements the methods `call`, `stream` and `upload` of a `Peer`. */
export const makeCallMethods = (connections: Connections) => {
  const prepareStream = (
    method: "stream" | "upload",
    [peer, service, payload, options]: CallArguments
  ) =>
    Streaming.prepare(method, service, payload, options?.timeout, (payloadWithoutStream, onOpen) =>
      Effect.map(
        sendWithReconnect(connections, [peer, service, payloadWithoutStream, options], onOpen),
        ({ request }) => request
      )
    )
  const upload = (...args: CallArguments) => Streaming.result(prepareStream("upload", args))
  const call = Effect.fnUntraced(function* (...args: CallArguments) {
    const [, service] = args
    // `call` also accepts an upload. If the reply is a stream, `upload` dies and says to use `stream`.
    if (ServiceCodec.of(service).streamKind !== undefined) return yield* upload(...args)
    const sent = Effect.scoped(sendWithReconnect(connections, args))
    const result = Effect.flatMap(sent, ({ request, reply }) => request.codecs.decode(reply))
    return yield* isTraced(service, "client") ? Tracing.withCallSpan(result, service._tag) : result
  })
  return {
    call,
    upload,
    stream: (...args: CallArguments) => Streaming.items(prepareStream("stream", args))
  }
}

/**
 * Sends a request. If the connection breaks, reconnects and retries once, unless that could repeat a side
 * effect.
 */
const sendWithReconnect = Effect.fnUntraced(function* (
  { invalidate, get }: Connections,
  [peer, service, payload, options]: CallArguments,
  onOpen?: ClientConnection.Request["onOpen"]
) {
  checkCall(options)
  const timeout = options?.timeout ?? "30 seconds"
  const timeoutMs = Math.min(millisOf(timeout), millisOf(yield* timeLeft))
  const { repeat } = ServiceCodec.of(service)
  refuseInCaller(service, yield* Effect.context<never>())
  const mayHaveSideEffects = repeat !== "read" && repeat !== "pure"
  let hasConnected = false
  type RoundTrip = Effect.Success<ReturnType<typeof sendNegotiatingEncoding>>
  const attempt = (resendsLeft: number): Effect.Effect<RoundTrip, unknown, Scope.Scope> =>
    Effect.flatMap(get(peer), (peerConnection) => {
      hasConnected = true
      return sendNegotiatingEncoding(peerConnection, service, payload, {
        remainingMs: timeoutMs,
        onOpen
      })
    }).pipe(
      Effect.catchIf(isLost, (lost) =>
        Effect.andThen(invalidate(peer), retryOrFail(lost, resendsLeft))
      )
    )
  const retryOrFail = (
    { message, node: peerName, started }: ClientConnection.RequestLost,
    resendsLeft: number
  ) => {
    if (started && mayHaveSideEffects)
      return Effect.fail(new UnknownOutcome({ service: service._tag, node: peerName }))
    return resendsLeft === 0
      ? Effect.fail(
          new PeerUnreachable({ peer: peerName, tried: [{ way: "connection", why: message }] })
        )
      : attempt(resendsLeft - 1)
  }
  return yield* Effect.timeoutOrElse(attempt(resendsMax), {
    duration: timeoutMs,
    orElse: () =>
      Effect.fail(new DeadlineExceeded({ service: service._tag, started: hasConnected }))
  })
})

const isLost = (error: unknown) => error instanceof ClientConnection.RequestLost
