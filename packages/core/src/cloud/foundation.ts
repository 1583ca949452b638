/** Builds what lies beneath the database of a node: its listener, its connections to the other nodes, and its log. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Language from "@distri/store/command/Language"
import { Halt } from "@distri/rpc/base/Halt"
import { ClusterId } from "@distri/log/protocol/ReplicatedLog"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NameRegistry } from "@distri/rpc/nodes/NameRegistry"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { NodeId } from "@distri/rpc/wire/UpdateInfo"
import { CurrentStart } from "@distri/rpc/base/StartProgress"
import * as Address from "@distri/rpc/transport/Address"
import * as SelfConnections from "@distri/rpc/transport/SelfConnections"
import type { Transport } from "@distri/rpc/transport/Transport"
import { reportProgress } from "./catchUp.ts"
import { embeddedLog } from "./embeddedLog.ts"
import * as ExternalLog from "./externalLog.ts"
import * as Capacity from "./capacity.ts"
import * as OtherNodes from "./otherNodes.ts"
import * as OtherReplicas from "./otherReplicas.ts"
import { parseAdvertised, requireSeeds } from "./options/validation.ts"
import * as NodeReport from "./reports/NodeReport.ts"
import type { CloudNodeOptions } from "./options/CloudNodeOptions.ts"
import { StatsSource } from "./reports/statusHandlers.ts"

export type Identity = Effect.Success<ReturnType<typeof listen>>

/** A node listens before it is built, because with port 0 its address, and so its name, is not known earlier. */
export const listen = Effect.fnUntraced(function* (
  transport: Transport["Service"],
  options: CloudNodeOptions
) {
  const listenAddress = yield* Effect.fromResult(Address.parse(options.listen))
  const advertised = yield* Effect.fromResult(parseAdvertised(options.advertise))
  const seeds = yield* Effect.fromResult(Address.seeds(options.seeds ?? []))
  const listener = yield* transport.listen(listenAddress)
  const address = advertised ?? listener.address
  const otherSeeds = seeds.filter((seed) => seed !== listener.address && seed !== address)
  requireSeeds(options, otherSeeds)
  const [cluster, node] = [options.cluster ?? "distri", NodeId.make(options.name ?? address)]
  const self = yield* SelfConnections.make(transport, listener, address)
  return { cluster: ClusterId.make(cluster), node, address, otherSeeds, ...self }
})

/** `replication` is the log, with what the database asks of the other nodes. `logBytes` is the log's share of the memory. */
export const make = Effect.fnUntraced(function* (
  { address, cluster, node, otherSeeds }: Identity,
  options: CloudNodeOptions,
  logBytes: number,
  beforeEmptyStart: Effect.Effect<void> | undefined
) {
  const self = NodeReport.initial(node, address, yield* Clock.currentTimeMillis)
  const member = { cluster, node, address, beforeEmptyStart }
  const log = options.engine
    ? ExternalLog.layer(options.engine, member, options)
    : embeddedLog(options, member, logBytes, otherSeeds)
  const start = yield* reportProgress(options)
  const layer = Layer.mergeAll(
    StatsSource.layer,
    OtherNodes.layer(node, options.language ?? Language.latest, options.engine !== undefined),
    OtherReplicas.layer(node),
    Capacity.layer(self, options.databaseLimits)
  ).pipe(
    Layer.provideMerge(Layer.tap(log, () => start.logOpened)),
    Layer.provideMerge(Layer.succeed(CurrentStart, start.progress))
  )
  const connections = ConnectionPool.layer({ seeds: otherSeeds, hello: { cluster, node } }).pipe(
    Layer.provideMerge(NameRegistry.layer({ cluster, self })),
    Layer.provideMerge(NodeTable.layer),
    Layer.provideMerge(Halt.layer)
  )
  return { replication: layer, connections, onReady: start.finish }
})
