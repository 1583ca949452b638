/**
 * Refuses a node of a release before 0.6.0, which would write past triggers, bounds and holds (CL28).
 *
 * A rejection does not stop it. On an external engine it needs no other node to write, and the engine cannot tell it
 * from 0.6.0. But it dials the leader before it is ready, and stops at once if a ready process there has its name. So a
 * ready node answers under that name. One that is still starting may be the newcomer in an old cloud, and only rejects.
 */
import * as Effect from "effect/Effect"
import { makeWarn } from "@distri/database/node/replica/warnings"
import * as Handshake from "@distri/rpc/wire/Handshake"
import { type NodeId, type NodeState, UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import { encodeNode } from "@distri/rpc/wire/Wire"
import type { Connection } from "@distri/rpc/transport/Transport"

export const makeRefusal = Effect.fnUntraced(function* (
  self: UpdateInfo,
  state: Effect.Effect<NodeState>
) {
  const warn = makeWarn(yield* Effect.context<never>())
  const refuse: Handshake.RefuseOld = (connection, theirs) => {
    const { node } = theirs
    if (node === undefined) return Handshake.rejectOldRelease(connection, theirs)
    warn("old node", node, () => `refused the node ${node}: ${Handshake.oldReleaseReason(theirs)}`)
    return Effect.flatMap(state, (now) =>
      now === "ready"
        ? takeName(connection, self, node)
        : Handshake.rejectOldRelease(connection, theirs)
    )
  }
  return refuse
})

/** The old node's last message quotes only the address, which cannot have spaces. */
const advice = `(needs-Distri-${Handshake.oldestRelease}-or-later;upgrade-this-node-to-${Handshake.oldestRelease}-first)`

const takeName = (connection: Connection, self: UpdateInfo, node: NodeId) => {
  const address = self.address.slice(0, 256 - advice.length) + advice
  const rival = new UpdateInfo({ ...self, node, address, state: "ready", services: [] })
  const { body, head } = encodeNode(rival, /* ageMs */ 0)
  return Handshake.greet(connection, { node }).pipe(
    Effect.andThen(connection.send(head, body)),
    Effect.ignore
  )
}
