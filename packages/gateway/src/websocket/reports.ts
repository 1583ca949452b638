/** Clients expect reports from a node, so the gateway reports itself as an idle replica. */
import * as Handshake from "@distri/rpc/wire/Handshake"
import type { Server } from "@distri/rpc/server/Server"
import { Incarnation, type NodeId, type NodeState, UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import { encodeNode } from "@distri/rpc/wire/Wire"
import type { Connection } from "@distri/rpc/transport/Transport"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { address } from "./wire.ts"

/** After `awaitEnd` the client dials again, and closes this connection when its running calls are answered. */
export const announce = Effect.fnUntraced(
  function* (
    connection: Connection,
    node: NodeId,
    server: Server["Service"],
    awaitEnd: Effect.Effect<void>
  ) {
    const sendReport = Effect.fnUntraced(function* (seq: number, state: NodeState) {
      const info = new UpdateInfo({
        node,
        address,
        incarnation: Incarnation.make(0),
        seq,
        state,
        role: "replica",
        version: 0,
        load: { inFlight: 0, queued: 0, eventLoopP99Ms: 0, heapRatio: 0 },
        capacity: 1,
        services: server.services(),
        protocol: Handshake.protocol,
        clock: yield* Clock.currentTimeMillis
      })
      const { body, head } = encodeNode(info, /* ageMs */ 0)
      yield* connection.send(head, body)
    })
    yield* sendReport(0, "ready")
    yield* awaitEnd
    yield* sendReport(1, "draining")
    return yield* Effect.never
  },
  Effect.catch(() => Effect.never)
)
