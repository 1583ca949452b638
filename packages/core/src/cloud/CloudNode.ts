/**
 * One worker process of a cloud: serves the services of a group to clients and other nodes.
 *
 * ```ts
 * class Services extends RpcGroup.make(Thumbnail) {}
 *
 * const Node = CloudNode.layer(Services, { listen: "127.0.0.1:7400", seeds: ["127.0.0.1:7401"] }).pipe(
 *   Layer.provide(Thumbnail.toLayer((photo) => shrink(photo))),
 *   Layer.provide(DistriNode.layer)
 * )
 * Effect.flatMap(CloudNode, ({ halted }) => halted).pipe(Effect.provide(Node), DistriNode.runMain)
 * ```
 *
 * ```
 *   starting --> catchingUp --> ready --> draining --> stopped
 *                                  scope closes (SIGTERM)
 * ```
 *
 * **Gotchas**
 *
 * - The node whose name comes first in the order of text founds the cloud, once all that it was
 *   told of have answered and none has one. Tell every node of all the others when a cloud begins;
 *   later one address is enough.
 * - In memory a node that stops gives up its vote, and comes back with nothing. Wait until it is
 *   ready again before you stop the next one.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import type * as Collection from "../database/Collection.ts"
import { Database, type Options as DatabaseOptions } from "../database/Database.ts"
import { DatabaseServices } from "../database/DatabaseServices.ts"
import { Halt } from "../Halt.ts"
import { LogServices } from "../log/LogServices.ts"
import * as RaftLog from "../log/RaftLog.ts"
import { ClusterId, type Unavailable } from "../log/ReplicatedLog.ts"
import { Disk, type DiskFailed } from "../log/storage/Disk.ts"
import * as DiskStorage from "../log/storage/DiskStorage.ts"
import * as MemoryStorage from "../log/storage/MemoryStorage.ts"
import type { StorageOpenError } from "../log/storage/StorageOpenError.ts"
import { memoryShares } from "../memoryShares.ts"
import { ConnectionPool } from "../nodes/ConnectionPool.ts"
import { Names, type NamesNotKnown, type NameTaken } from "../nodes/Names.ts"
import { NodeTable } from "../nodes/NodeTable.ts"
import type { Callers } from "../rpc/Access.ts"
import { Load } from "../rpc/Load.ts"
import * as Admission from "../rpc/pure/Admission.ts"
import { CurrentRefusedNames, RefusedNames } from "../rpc/RefusedNames.ts"
import { DatabaseVersion, ServiceLimits, Server } from "../rpc/Server.ts"
import { NodeId, type NodeState } from "../rpc/UpdateInfo.ts"
import * as Address from "../transport/Address.ts"
import { type ListenFailed, type Transport, transportOf } from "../transport/Transport.ts"
import { AccessServices } from "./AccessServices.ts"
import { Extension } from "./Extension.ts"
import { databaseVersion } from "./internal/databaseVersion.ts"
import { startNode } from "./internal/lifecycle.ts"
import * as Roster from "./internal/roster.ts"
import { optionsIssue, parseAdvertised, servicesIssue } from "./internal/validation.ts"
import { layerRaftTransport } from "./NodeCall.ts"
import * as NodeReport from "./NodeReport.ts"
import { PublicServices } from "./PublicServices.ts"
import type { Stats } from "./Stats.ts"

/**
 * @category models
 * @since 0.1.0
 */
export interface CloudNodeOptions {
  /** Where to listen: `127.0.0.1:7400`. Port 0 takes any free port. Without a cloud key loopback only. */
  readonly listen: string
  /** Where others reach this node: `10.0.0.1:7400`. Default: where it listens. */
  readonly advertise?: string | undefined
  /**
   * Which node this is, wherever it is: up to 128 letters, digits and `. _ : @ [ ] -`, each name for one
   * process. It is compared, never dialled. Default: the address where others reach the node. A node with
   * a name may come back at another address.
   */
  readonly name?: string | undefined
  /**
   * The other nodes: all of them when the cloud begins, at least one later. An element may hold several,
   * as an environment variable does. Default: none, and this node is a cloud of one, which others may join.
   */
  readonly seeds?: ReadonlyArray<string>
  /** The name of the cloud. Nodes and clients of another name are refused. Default `distri`. */
  readonly cluster?: string
  /**
   * The folder where this node keeps its part of the log, for itself alone. Then what was acknowledged
   * survives the loss of power of all nodes. Default: none; it is kept in memory, and survives as long
   * as a majority of the voters lives. All nodes of a cloud do the same: one that does otherwise is
   * not taken in.
   */
  readonly data?: string | undefined
  /** What the log keeps, how quick it is, and who votes; each field says its default. */
  readonly log?:
    | (Omit<RaftLog.Options, "cluster" | "node"> & Pick<DiskStorage.Options, "segmentBytes">)
    | undefined
  /**
   * Whether a node that stops gives up its vote. Default: in memory it does; with `data` only where it is
   * the only one, and another node is there to take it.
   */
  readonly leaveOnStop?: boolean | undefined
  /** Relative strength, for placement. Default: the number of cores. */
  readonly capacity?: number
  /**
   * Typed collections that this node offers: once it is ready it creates them, and those of their
   * indexes that are missing. Nothing is ever dropped or changed.
   */
  readonly collections?: ReadonlyArray<Collection.Any>
  /** How long stopping may take. Default 25 s, below the usual 30 s before a SIGKILL. */
  readonly drainTimeout?: Duration.Input
  /**
   * The callers that may use the database. Default `clients`; with `nodes` it is reached only through your
   * services.
   */
  readonly database?: Callers | undefined
  /** Limits of the database. Each node checks the writes that it receives, so give all nodes the same. */
  readonly databaseLimits?:
    | Pick<DatabaseOptions, "maxBytes" | "maxDocuments" | "maxResultBytes" | "changesMax">
    | undefined
  /** Limits of admission; each says its unit and default. */
  readonly limits?: Partial<Admission.Limits>
}

/**
 * Data was asked for on a disk, and nobody provided one.
 *
 * @category errors
 * @since 0.1.0
 */
export class NoDisk extends Schema.TaggedError<NoDisk>()("NoDisk", { data: Schema.String }) {
  override get message() {
    return `nothing can be kept in ${this.data}, since this program has no disk; provide DistriNode.layer, or leave out data`
  }
}

/**
 * @category services
 * @since 0.1.0
 */
export class CloudNode extends Context.Service<
  CloudNode,
  {
    readonly node: NodeId
    readonly address: Address.Address
    readonly state: Effect.Effect<NodeState>
    readonly stats: Effect.Effect<Stats>
    /**
     * Gives up the vote of this node, for good: before it is taken out of the cloud. `Unavailable`:
     * the others could not go on without it.
     */
    readonly leave: Effect.Effect<void, Unavailable>
    /**
     * Never succeeds. Dies when a rule of this node is broken, or the cloud refuses it: then the process
     * must end.
     */
    readonly halted: Effect.Effect<never>
  }
  // Where there is none, Effect says only this name.
>()("@distri/core/cloud/CloudNode, which CloudNode.layer(services, { listen }) provides") {
  /**
   * Runs a node until the scope closes, then drains it. It is ready when the layer is built:
   * with the vote that it is to have, or without it where every other address refused it for 2 s, or
   * after a minute, which it logs.
   *
   * `group`: the services to offer besides the built-in ones. Requires a handler for each.
   */
  static readonly layer = <Rpcs extends Rpc.Any>(
    group: RpcGroup.RpcGroup<Rpcs>,
    options: CloudNodeOptions
  ): Layer.Layer<
    CloudNode | Database,
    | Address.InvalidAddress
    | ListenFailed
    | DiskFailed
    | StorageOpenError
    | NoDisk
    | NameTaken
    | NamesNotKnown,
    Rpc.ToHandler<Rpcs> | Transport | Load | SecureRandom.SecureRandom
    // Fresh, so that two nodes in one program share nothing.
  > => Layer.fresh(Layer.unwrap(assemble(group as never, options))) as never
}

/** Listens, and then puts the layers together: the address may be known only now. */
const assemble = Effect.fnUntraced(function* (
  group: RpcGroup.RpcGroup<never>,
  options: CloudNodeOptions
) {
  const builtIn = PublicServices.merge(DatabaseServices, LogServices, AccessServices).add(
    Roster.ReadRoster
  )
  const issue = servicesIssue(group?.requests, builtIn.requests) ?? optionsIssue(options)
  if (issue !== undefined) return yield* Effect.die(new Error(issue))
  const transport = yield* transportOf("a CloudNode")
  const listen = yield* Effect.fromResult(Address.parse(options.listen))
  const advertised = yield* Effect.fromResult(parseAdvertised(options.advertise))
  const seeds = yield* Effect.fromResult(Address.seeds(options.seeds ?? []))
  const listener = yield* transport.listen(listen)
  const address = advertised ?? listener.address
  const node = NodeId.make(options.name ?? address)
  const others = seeds.filter((seed) => seed !== listener.address && seed !== address)
  const cluster = options.cluster ?? "distri"
  const clusterId = ClusterId.make(cluster)

  const self = NodeReport.first(node, address, yield* Clock.currentTimeMillis)
  const Table = Names.layer({ cluster, self }).pipe(
    Layer.provideMerge(NodeTable.layer),
    Layer.provideMerge(Halt.layer)
  )
  const Peers = ConnectionPool.layer({ seeds: others, hello: { cluster, node } })
  const { memory } = yield* Load
  const shares = memoryShares(memory?.heapBytes)
  const { retainedMaxBytes = shares.log, segmentBytes = shares.log } = options.log ?? {}
  const Log = RaftLog.layer({ ...options.log, retainedMaxBytes, cluster: clusterId, node }).pipe(
    Layer.provide(layerRaftTransport),
    Layer.provide(yield* storageOf(options.data, segmentBytes, node, clusterId))
  )
  const Handlers = Layer.mergeAll(
    DatabaseServices.layer,
    LogServices.layer,
    Layer.provide(AccessServices.layer(node), layerRaftTransport),
    NodeReport.layerStats,
    Roster.layer,
    yield* Extension
  )
  const { database } = options
  const callers = new Map(
    database === undefined
      ? []
      : Array.from(DatabaseServices.requests.keys(), (name) => [name, database])
  )
  const Router = Server.layer(group.merge(builtIn), node, callers).pipe(
    Layer.provide(Layer.effect(DatabaseVersion, databaseVersion))
  )
  // As far below what is retained as by default, or a full leader would wait for a snapshot for ever.
  const compactAfterBytes = (retainedMaxBytes * 3) / 8
  return Layer.effect(CloudNode, startNode(listener, options, cluster)).pipe(
    Layer.provide(Router),
    Layer.provide(Handlers),
    Layer.provideMerge(
      Database.layer({ ...options.databaseLimits, home: address, compactAfterBytes, memory })
    ),
    Layer.provide(NodeReport.StatsSource.layer),
    Layer.provide(Log),
    Layer.provide(Peers),
    Layer.provide(Table),
    Layer.provide(Layer.succeed(CurrentRefusedNames, new RefusedNames())),
    Layer.provide(Layer.succeed(ServiceLimits, Admission.limitsFor(shares.bodies, options.limits)))
  )
})

/** The layer that keeps this node's part of the log. */
const storageOf = Effect.fnUntraced(function* (
  data: string | undefined,
  segmentBytes: number,
  node: NodeId,
  cluster: ClusterId
) {
  if (data === undefined) return MemoryStorage.layer()
  const disk = yield* Effect.serviceOption(Disk)
  if (disk._tag === "None") return yield* new NoDisk({ data })
  return Layer.provide(
    DiskStorage.layer({ directory: data, node, cluster, segmentBytes }),
    Layer.succeed(Disk, disk.value)
  )
})
