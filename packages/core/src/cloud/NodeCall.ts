/**
 * Makes typed calls from one node to another, without placement or retries, and builds `RaftTransport` on
 * them.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { type Caller, LinkFailed, RaftTransport } from "../log/RaftTransport.ts"
import { type Unreachable, ConnectionPool } from "../nodes/ConnectionPool.ts"
import { ask, type ClientConnection, type OpenError } from "../rpc/ClientConnection.ts"
import * as ServiceCodec from "../rpc/codec/ServiceCodec.ts"
import { type RpcError, VersionMismatch } from "../rpc/RpcError.ts"
import type { NodeId } from "../rpc/UpdateInfo.ts"
import type { Address } from "../transport/Address.ts"

/**
 * The request deadline: somewhat longer than the longest wait of any service that nodes call on each other.
 */
const remainingMs = 30_000

/**
 * Calls services over the connection that `to` opens. A lost connection or a rejected request fails with
 * `LinkFailed`, whose `started` says whether the handler may have run.
 */
export const callNode =
  (to: Effect.Effect<ClientConnection, OpenError | ReadonlyArray<Unreachable>>): Caller =>
  (service, payload) =>
    Effect.gen(function* () {
      const node = yield* Effect.mapError(to, toConnectFailure)
      const { body, codecs, target } = yield* Effect.orDie(
        ServiceCodec.of(service).encode(payload, node)
      )
      const reply = yield* ask(node, { target, body, remainingMs }).pipe(
        Effect.mapError(({ started }) => new LinkFailed({ started }))
      )
      const { refusal } = reply.head
      if (refusal !== undefined) return yield* new LinkFailed({ started: mayHaveStarted(refusal) })
      return yield* Effect.catchIf(
        codecs.decode(reply),
        (error) => error instanceof VersionMismatch,
        () => Effect.fail(new LinkFailed({ started: true }))
      )
    }) as never

const toConnectFailure = (why: OpenError | ReadonlyArray<Unreachable>) =>
  new LinkFailed({
    started: false,
    refused: "_tag" in why && why._tag === "DialFailed" && why.isRefused === true
  })

const mayHaveStarted = (refusal: RpcError): boolean =>
  refusal._tag === "ServiceFailed" || ("started" in refusal && refusal.started === true)

/** Sends the log's messages over the node's existing connection pool. */
export const layerRaftTransport: Layer.Layer<RaftTransport, never, ConnectionPool> = Layer.effect(
  RaftTransport,
  Effect.map(ConnectionPool, (pool) =>
    RaftTransport.of({
      known: Effect.map(pool.addresses, (addresses) => Array.from(addresses)),
      at: (address) => callNode(pool.to(address as Address)),
      nodeAt: pool.nodeAt,
      call: (node) => callNode(pool.node(node)),
      post: (node, frame) =>
        pool.node(node).pipe(
          Effect.mapError(() => new LinkFailed({ started: false })),
          Effect.flatMap((connection) =>
            Effect.mapError(connection.post(frame), ({ started }) => new LinkFailed({ started }))
          )
        ),
      offer: (node, frame) =>
        pool
          .connected()
          .get(node as NodeId)
          ?.offer(frame) === true,
      isConnected: (node) => pool.connected().has(node as NodeId),
      heard: (node) => pool.heard(node)
    })
  )
)
