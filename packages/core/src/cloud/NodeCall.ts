/**
 * Makes typed calls from one node to another, without placement or retries, and builds `RaftTransport` on
 * them.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { type Caller, CallFailed, RaftTransport } from "../log/RaftTransport.ts"
import { type Unreachable, ConnectionPool, keepOnly } from "../nodes/ConnectionPool.ts"
import { sendRequest, type ClientConnection, type OpenError } from "../rpc/ClientConnection.ts"
import * as ServiceCodec from "../rpc/codec/ServiceCodec.ts"
import { type RpcError, VersionMismatch } from "../rpc/RpcError.ts"
import * as Tracing from "../rpc/Tracing.ts"
import type { NodeId } from "../rpc/UpdateInfo.ts"
import type { Address } from "../transport/Address.ts"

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
    disconnect: (node) => keepOnly(pool, (other) => other !== node),
    resetBackoff: (node) => pool.resetBackoff(node)
  })

/** `makeRaftTransport` with all addresses. */
export const layerRaftTransport: Layer.Layer<RaftTransport, never, ConnectionPool> = Layer.effect(
  RaftTransport,
  Effect.map(ConnectionPool, (pool) => makeRaftTransport(pool))
)
