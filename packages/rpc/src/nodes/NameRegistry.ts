/**
 * Ensures that if two processes use the same node name, only one of them takes part in the cloud.
 *
 * A node sends its own report (UpdateInfo) first on each connection. If the receiver is already connected to
 * another process with that name, it replies with the report of that process and closes the connection. The
 * rejected node dials the address in that report. If a process with its name answers there and has priority
 * (`NameConflict.mustStop`), the rejected node stops with `NameTaken`.
 *
 * **Gotchas**: if a machine fails without closing its connections, its process keeps the name for 10 s.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as SubscriptionRef from "effect/SubscriptionRef"
import * as ClientConnection from "../wire/ClientConnection.ts"
import { encodeNode, MalformedFrame } from "../wire/Wire.ts"
import * as Address from "../transport/Address.ts"
import { type ConnectionLost, cut, Transport } from "../transport/Transport.ts"
import { NodeTable } from "./NodeTable.ts"
import * as NameConflict from "./pure/NameConflict.ts"
import type { NodeId, UpdateInfo } from "../wire/UpdateInfo.ts"
import type { InboundConnection } from "../server/ServerConnection.ts"

/**
 * Another process, running at `address`, uses the name of this node.
 *
 * @category errors
 */
export class NameTaken extends Schema.TaggedError<NameTaken>()("NameTaken", {
  name: Schema.String,
  address: Schema.String
}) {
  override get message() {
    return `the node at ${this.address} already uses the name "${this.name}"; stop one of the two nodes, or give this node its own name and its own folder (data)`
  }
}

export class NameRegistry extends Context.Service<
  NameRegistry,
  {
    /** The report that this node sends first on each connection. It is not updated after the start. */
    readonly self: UpdateInfo
    /**
     * Records the name that a node reports on an incoming connection. If another process holds the name,
     * sends that process's report on the connection, and fails.
     */
    readonly claim: (
      inbound: InboundConnection,
      report: UpdateInfo
    ) => Effect.Effect<void, MalformedFrame | ConnectionLost>
    /** Forgets a closed connection. A name is released with the last connection of its process. */
    readonly release: (inbound: InboundConnection) => void
    /**
     * If this node must not communicate with the process of `report`, returns the reason.
     */
    readonly rejectionReason: (report: UpdateInfo) => string | undefined
    /** Checks for a conflict after node `from` has sent a report that carries this node's name. */
    readonly checkOwnName: (report: UpdateInfo, from: NodeId) => Effect.Effect<void>
    /** Fails once this node must give up its name to another process. */
    readonly conflict: Effect.Effect<never, NameTaken>
  }
>()("@distri/core/nodes/Names") {
  static readonly layer = (
    options: Options
  ): Layer.Layer<NameRegistry, never, NodeTable | Transport> =>
    Layer.effect(NameRegistry, make(options))
}

interface Options {
  readonly cluster: string
  readonly self: UpdateInfo
}

const make = Effect.fnUntraced(function* (options: Options) {
  const { self } = options
  const { nodes } = yield* NodeTable
  /** The current report of this node. */
  const ownReport = () => SubscriptionRef.getUnsafe(nodes).get(self.node)?.info ?? self
  const { claim, release, findRival } = yield* makeHolderTable(self, ownReport)

  const rejectionReason = (report: UpdateInfo) => {
    // A conflict over this node's own name is handled by `checkOwnName`.
    const rival = report.node === self.node ? undefined : findRival(report)
    return rival === undefined ? undefined : conflictMessage(rival)
  }

  return NameRegistry.of({
    self,
    rejectionReason,
    claim,
    release,
    ...(yield* makeConflictCheck(options, ownReport))
  })
})

/** Tracks which process holds each name, among the processes that are connected to this node. */
const makeHolderTable = Effect.fnUntraced(function* (
  self: UpdateInfo,
  ownReport: () => UpdateInfo
) {
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const holders = new Map<
    NodeId,
    { readonly report: UpdateInfo; readonly connections: Set<InboundConnection> }
  >()

  /** If a different, live process holds the name in `report`, returns the report of that process. */
  const findRival = (report: UpdateInfo): UpdateInfo | undefined => {
    if (report.node === self.node)
      return NameConflict.isSame(report, self) ? undefined : ownReport()
    const holder = holders.get(report.node)
    if (holder === undefined || NameConflict.isSame(report, holder.report)) return undefined
    if (NameConflict.isRestart(report, holder.report)) return undefined
    const lastReceivedMs = Math.max(
      ...Array.from(holder.connections, (inbound) => inbound.lastReceivedMs())
    )
    const isHolderLive = nowMs() - lastReceivedMs < NameConflict.silentAfterMs
    return isHolderLive ? holder.report : undefined
  }

  const claim: NameRegistry["Service"]["claim"] = (inbound, report) =>
    Effect.suspend(() => {
      const rival = findRival(report)
      if (rival !== undefined) {
        const { body, head } = encodeNode(rival, /* ageMs */ 0)
        const refusal = new MalformedFrame({ issue: conflictMessage(rival) })
        return Effect.andThen(inbound.connection.send(head, body), refusal)
      }
      const holder = holders.get(report.node)
      if (holder !== undefined && NameConflict.isSame(report, holder.report)) {
        holder.connections.add(inbound)
        return Effect.void
      }
      holders.set(report.node, { report, connections: new Set([inbound]) })
      // Drop the previous holder's connections, so that it has to reconnect if it resumes. A graceful close
      // would wait for that silent process and delay the new holder.
      const disconnects = Array.from(holder?.connections ?? [], ({ connection }) => cut(connection))
      return Effect.all(disconnects, { concurrency: "unbounded", discard: true })
    })

  const release = (inbound: InboundConnection) => {
    for (const [node, { connections }] of holders)
      if (connections.delete(inbound) && connections.size === 0) holders.delete(node)
  }

  return { claim, release, findRival }
})

const conflictMessage = ({ address }: UpdateInfo) => `the node at ${address} already uses this name`

/**
 * Detects another process with this node's name. A forwarded report may describe an earlier run of
 * this node, so `verify` dials the reported address, and gives the process there 3 s to send its own report.
 */
const makeConflictCheck = Effect.fnUntraced(function* (
  { cluster, self }: Options,
  ownReport: () => UpdateInfo
) {
  const transport = yield* Transport
  const scope = yield* Effect.scope
  const conflict = yield* Deferred.make<never, NameTaken>()
  const addressesBeingVerified = new Set<string>()

  const stopIfOutranked = (report: UpdateInfo): Effect.Effect<void> => {
    const { address, node } = report
    return !NameConflict.isSame(report, self) && NameConflict.mustStop(ownReport(), report)
      ? Effect.asVoid(Deferred.fail(conflict, new NameTaken({ name: node, address })))
      : Effect.void
  }

  const verify = (address: Address.Address) =>
    ClientConnection.open(address, { cluster, node: self.node }, (report, _, from) =>
      from === self.node && report.node === self.node ? stopIfOutranked(report) : Effect.void
    ).pipe(
      Effect.andThen(Effect.sleep("3 seconds")),
      Effect.scoped,
      Effect.ignore,
      Effect.ensuring(Effect.sync(() => addressesBeingVerified.delete(address))),
      Effect.provideService(Transport, transport)
    )

  const checkOwnName: NameRegistry["Service"]["checkOwnName"] = (report, from) =>
    Effect.suspend(() => {
      // A report that comes from the other process itself needs no verification.
      if (from === report.node) return stopIfOutranked(report)
      const { address } = report
      if (address === self.address || addressesBeingVerified.has(address) || !Address.is(address))
        return Effect.void
      addressesBeingVerified.add(address)
      return Effect.asVoid(Effect.forkIn(verify(address), scope))
    })

  return { checkOwnName, conflict: Deferred.await(conflict) }
})
