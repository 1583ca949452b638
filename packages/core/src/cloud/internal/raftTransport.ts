import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { ConnectionPool } from "../../nodes/ConnectionPool.ts"
import { callNode } from "../NodeCall.ts"
import { LinkFailed, RaftTransport } from "../../log/RaftTransport.ts"
import type { NodeId } from "../../rpc/UpdateInfo.ts"
import type { Address } from "../../transport/Address.ts"

/** The log reaches the other nodes over the connections that this node has to them anyway. */
export const layer: Layer.Layer<RaftTransport, never, ConnectionPool> = Layer.effect(
  RaftTransport,
  Effect.map(ConnectionPool, (links) =>
    RaftTransport.of({
      known: Effect.map(links.addresses, (addresses) => Array.from(addresses)),
      at: (address) => callNode(links.to(address as Address)),
      nodeAt: links.nodeAt,
      call: (node) => callNode(links.node(node)),
      post: (node, frame) =>
        links.node(node).pipe(
          Effect.mapError(() => new LinkFailed({ started: false })),
          Effect.flatMap((link) =>
            Effect.mapError(link.post(frame), ({ started }) => new LinkFailed({ started }))
          )
        ),
      offer: (node, frame) =>
        links
          .connected()
          .get(node as NodeId)
          ?.offer(frame) === true,
      isConnected: (node) => links.connected().has(node as NodeId),
      heard: (node) => links.heard(node)
    })
  )
)
