/**
 * Learns the database limits of the other nodes, so that all enforce the lowest (FL9). A report cannot carry them.
 *
 * The leader asks each node once per start of that node, and the other nodes ask the leader, so a large cloud needs no
 * further connections (LI21). A node counts if it is ready or a voter. So one that is too small to load the database
 * does not stop the writes of the others. Neither does a compute-only node, which an autoscaler may add at any time.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { CloudCapacity } from "@distri/database/node/replica/otherNodes"
import * as Capacity from "@distri/database/node/pure/Capacity"
import { LogMember } from "@distri/log/protocol/LogMember"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { Load } from "@distri/rpc/base/Load"
import * as Service from "@distri/rpc/service/Service"
import type { NodeId, UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import { coarseSleep } from "@distri/rpc/base/sharedTimer"
import { callNode } from "@distri/features/node/NodeCall"
import { isComputeOnly } from "@distri/features/node/ComputeOnly"
import * as Survey from "@distri/features/node/Survey"

const NodeLimits = Schema.Struct({
  node: Schema.String,
  incarnation: Schema.Number,
  limits: Schema.Struct({
    maxBytes: Schema.Number,
    maxDocuments: Schema.Number,
    memory: Schema.Number
  })
})

/** Returns the limits of the answering node, and of the nodes that it has learned of. A wire format. */
export class ListLimits extends Service.make("distri/ListLimits", {
  success: Schema.Array(NodeLimits),
  access: "internal",
  repeat: "read"
}) {}

export const handler = ListLimits.toLayer(() => CloudCapacity.useSync((it) => it?.known() ?? []))

export const layer = (self: UpdateInfo, given: Capacity.Configured = {}) =>
  Layer.effect(CloudCapacity, make(self, given))

const make = Effect.fnUntraced(function* (self: UpdateInfo, given: Capacity.Configured) {
  const [{ status }, { nodes }] = [yield* LogMember, yield* NodeTable]
  const [pool, { memory }] = [yield* ConnectionPool, yield* Load]
  const holders = yield* Survey.makeOthers(self.node, "holders")
  const isExternal = (yield* ReplicatedLog).documents !== undefined
  const own = Capacity.ofNode(given, isExternal, memory?.heapBytes)
  const known = new Map<string, typeof NodeLimits.Type>()
  let current: Capacity.Capacity = own

  const ask = (node: string) =>
    callNode(pool.connectToNode(node))(ListLimits, undefined).pipe(
      Effect.timeout("2 seconds"),
      Effect.map((reply) => {
        for (const each of reply)
          if (each.node === node || !isKnown(each)) known.set(each.node, each)
      }),
      // A connection that closes can also interrupt the call.
      Effect.exit
    )
  const isKnown = ({ incarnation, node }: { node: string; incarnation: number }) =>
    known.get(node)?.incarnation === incarnation

  const refresh = Effect.gen(function* () {
    const [{ leader }, others] = [yield* status, yield* holders]
    const views = SubscriptionRef.getUnsafe(nodes)
    const missing = others.flatMap(({ node, view }) =>
      view && view.status !== "down" && view.info.services.length > 0 && !isKnown(view.info)
        ? [node]
        : []
    )
    if (leader === self.node) yield* Effect.forEach(missing, ask, { concurrency: 8 })
    else if (missing.length > 0 && leader !== undefined) yield* ask(leader)
    for (const node of known.keys()) if (!views.has(node as NodeId)) known.delete(node)
    const reported = others.flatMap(({ node }) => known.get(node) ?? [])
    const defers = isComputeOnly(views.get(self.node)?.info ?? self) && reported.length > 0
    current = Capacity.ofCloud(defers ? { ...own, memory: Infinity } : own, reported)
  })
  // A node that does not know its memory, as in the simulator, has the fixed limits.
  if (memory !== undefined)
    yield* Effect.forkScoped(Effect.forever(Effect.andThen(refresh, coarseSleep(500))))

  const { incarnation, node } = self
  return {
    current: () => current,
    known: () => [...known.values(), { node, incarnation, limits: own }]
  }
})
