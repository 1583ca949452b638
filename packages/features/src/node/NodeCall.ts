/**
 * Makes typed calls from one node to another, without placement or retries, and builds `RaftTransport` on
 * them.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { type Caller, CallFailed, RaftTransport } from "@distri/log/protocol/RaftTransport"
import { type Unreachable, ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import {
  sendRequest,
  type ClientConnection,
  type OpenError
} from "@distri/rpc/wire/ClientConnection"
import * as ServiceCodec from "@distri/rpc/wire/ServiceCodec"
import { type RpcError, VersionMismatch } from "@distri/rpc/request/RpcError"
import * as Tracing from "@distri/rpc/wire/Tracing"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import type { Address } from "@distri/rpc/transport/Address"

/** `ConnectionPool.connectToNode` fails with a list: each address that it could not reach. */
type ConnectError = OpenError | ReadonlyArray<Unreachable>

/** The timeout sent in each request's head. It exceeds the longest wait of any node-to-node service. */
const timeoutMs = 30_000

/**
 * Calls services over the connection that `connect` opens. A lost connection or a rejected request fails with
 * `CallFailed`, whose `started` says whether the handler may have run.
 */
export const callNode =
  (connect: Effect.Effect<ClientConnection, ConnectError>): Caller =>
  (service, payload) =>
    Effect.gen(function* () {
      const connection = yield* Effect.mapError(connect, toConnectFailure)
      const { body, codecs, target } = yield* Effect.orDie(
        ServiceCodec.of(service).encode(payload, connection)
      )
      const reply = yield* sendRequest(connection, { target, body, remainingMs: timeoutMs }).pipe(
        Effect.mapError(({ started }) => new CallFailed({ started }))
      )
      const { refusal } = reply.head
      if (refusal !== undefined)
        return yield* new CallFailed({
          started: mayHaveStarted(refusal),
          isNotOffered: refusal._tag === "ServiceNotFound"
        })
      // A reply that does not fit the schema comes from a handler that has run.
      return yield* Effect.catchIf(
        codecs.decode(reply),
        (error) => error instanceof VersionMismatch,
        () => Effect.fail(new CallFailed({ started: true }))
      )
    }).pipe((call) => Tracing.withCallSpan(call, service._tag)) as never

const toConnectFailure = (error: ConnectError) =>
  new CallFailed({
    started: false,
    // "Connection refused", unrelated to a reply's `refusal`. False for the list from `connectToNode`.
    refused: "_tag" in error && error._tag === "DialFailed" && error.isRefused === true
  })

const mayHaveStarted = (refusal: RpcError): boolean =>
  refusal._tag === "ServiceFailed" || ("started" in refusal && refusal.started === true)

/** Sends the log's messages over the node's existing connection pool. `isPolled` selects its `addresses`. */
export const makeRaftTransport = (
  pool: ConnectionPool["Service"],
  isPolled: (address: Address) => boolean = () => true
): RaftTransport["Service"] =>
  RaftTransport.of({
    addresses: Effect.map(pool.addresses, (addresses) => Array.from(addresses).filter(isPolled)),
    callAddress: (address) => callNode(pool.connect(address as Address)),
    nodeAt: pool.nodeAt,
    call: (node) => callNode(pool.connectToNode(node)),
    send: (node, frame) =>
      pool.connectToNode(node).pipe(
        Effect.mapError(() => new CallFailed({ started: false })),
        Effect.flatMap((connection) =>
          Effect.mapError(connection.sendRaft(frame), ({ started }) => new CallFailed({ started }))
        )
      ),
    trySend: (node, frame) =>
      pool
        .connected()
        .get(node as NodeId)
        ?.trySendRaft(frame) === true,
    isConnected: (node) => pool.connected().has(node as NodeId),
    disconnect: (node) => pool.keepOnly((other) => other !== node),
    resetBackoff: (node) => pool.resetBackoff(node)
  })

/** `makeRaftTransport` with all addresses. */
export const layerRaftTransport: Layer.Layer<RaftTransport, never, ConnectionPool> = Layer.effect(
  RaftTransport,
  Effect.map(ConnectionPool, (pool) => makeRaftTransport(pool))
)
