import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { LogMember } from "../../log/LogMember.ts"
import { ConnectionRoom } from "../../rpc/internal/ConnectionRoom.ts"
import type { SessionContext } from "../../rpc/ServerConnection.ts"
import { Server } from "../../rpc/Server.ts"
import { ConnectionsMax } from "../../transport/TransportLimits.ts"
import * as Announcer from "../Announcer.ts"
import { Names } from "../../nodes/Names.ts"
import * as NodeReport from "../NodeReport.ts"
import { NodeTable } from "../../nodes/NodeTable.ts"

/** What all connections of this node share. */
export const make = Effect.fnUntraced(function* (
  cluster: string,
  { counted }: NodeReport.NodeReport
): Effect.fn.Return<SessionContext, never, Server | LogMember | NodeTable | Names | Scope.Scope> {
  const router = yield* Server
  const table = yield* NodeTable
  const { end, self, use } = yield* Names
  const take = NodeReport.take(table)
  return {
    node: self.node,
    cluster,
    router,
    counted,
    room: new ConnectionRoom(yield* ConnectionsMax),
    announce: yield* Announcer.make(self.node, router.mayCall),
    onLog: (yield* LogMember).receive,
    onReport: (from, report, way) =>
      from === report.node
        ? Effect.andThen(use(way, report), take(from, report))
        : take(from, report),
    onEnd: end,
    onAlive: (from) => table.heard?.(from)
  }
})
