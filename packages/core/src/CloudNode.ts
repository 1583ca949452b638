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
 *   starting --> catchingUp --> ready --the scope closes (SIGTERM)--> draining --> stopped
 * ```
 *
 * **Gotchas**
 *
 * - The node whose name sorts first creates the cloud, once the nodes at all its `seeds` have replied that
 *   they belong to no cloud yet. On the first start, give every node the addresses of all the others as
 *   seeds. Later one seed is enough.
 * - Without a `data` folder, a stopping node gives up its vote (stops being a voter) and restarts empty. Wait
 *   until it is ready again before you stop the next one.
 */
import * as Context from "effect/Context"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import { Database } from "@distri/database/node/Database"
import { References } from "@distri/database/node/references/references"
import { Triggers } from "@distri/database/node/triggers/triggers"
import type { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import type { DiskFailed } from "@distri/log/storage/Disk"
import type { StorageOpenError } from "@distri/log/storage/StorageOpenError"
import { memoryBudgets } from "@distri/rpc/base/memoryBudgets"
import type { NameTaken } from "@distri/rpc/nodes/NameRegistry"
import { Load } from "@distri/rpc/base/Load"
import * as Timeshare from "@distri/rpc/admission/timeshare"
import type { MiddlewareOf } from "@distri/rpc/service/Service"
import * as Tracing from "@distri/rpc/wire/Tracing"
import type { NodeState } from "@distri/rpc/wire/UpdateInfo"
import * as NodeThreads from "@distri/rpc/threads/NodeThreads"
import type * as Address from "@distri/rpc/transport/Address"
import { type ListenFailed, type Transport, transportOf } from "@distri/rpc/transport/Transport"
import * as TriggerPart from "@distri/features/triggers/part"
import * as FailureKeeper from "@distri/features/monitoring/failures/keeper"
import * as NodePart from "@distri/features/node/NodePart"
import { NodeRequests } from "@distri/features/node/NodeRequests"
import type { Stats } from "@distri/features/monitoring/Stats"
import * as Topics from "@distri/features/topics/part"
import * as Limits from "@distri/features/limits/part"
import * as Backup from "@distri/features/backup/part"
import * as Files from "@distri/features/files/part"
import * as Admin from "@distri/features/admin/part"
import * as ReferencePart from "@distri/features/references/part"
import * as Upgrades from "@distri/features/upgrades/part"
import * as Bounds from "@distri/features/bounds/part"
import * as Declarations from "@distri/features/declarations/part"
import type { NodeSetup } from "@distri/features/node/NodePart"
import { tellSimulator } from "./cloud/Simulator.ts"
import * as ComputeOnly from "./cloud/computeOnly.ts"
import { startNode } from "./cloud/lifecycle.ts"
import { withThreads } from "./cloud/threadPlacement.ts"
import { optionsIssue, servicesIssue } from "./cloud/options/validation.ts"
import { NoDisk } from "./cloud/NoDisk.ts"
import * as Production from "./cloud/Production.ts"
import * as SingleNode from "./cloud/SingleNode.ts"
import { checkEffect } from "./cloud/effectProbes.ts"
import type { CloudNodeOptions } from "./cloud/options/CloudNodeOptions.ts"
import * as BuiltIn from "./cloud/builtInServices.ts"
import * as DenyLists from "./cloud/denyList.ts"
import * as Foundation from "./cloud/foundation.ts"
import * as Access from "./cloud/access.ts"
import { layerHome } from "./client/protocol/Home.ts"
import { layerForHandlers } from "./OwnClient.ts"
import { forServer, serverOf } from "./cloud/server.ts"

import type { NodeId } from "@distri/rpc/wire/UpdateInfo"

export { NoDisk }

/** @category services */
export class CloudNode extends Context.Service<
  CloudNode,
  {
    /** The node's name. */
    readonly node: NodeId
    readonly address: Address.Address
    readonly state: Effect.Effect<NodeState>
    readonly stats: Effect.Effect<Stats>
    /**
     * Permanently gives up this node's vote. Call it before decommissioning the node. Fails with
     * `Unavailable` if the other nodes could not continue without this one.
     */
    readonly leave: Effect.Effect<void, Unavailable>
    /**
     * Never succeeds. Dies if an invariant is violated or this node is put on the cloud's deny list. The
     * process must then exit.
     */
    readonly halted: Effect.Effect<never>
  }
  // If no layer provides `CloudNode`, Effect prints only this key, so the key includes the fix.
>()("@distri/core/cloud/CloudNode, which CloudNode.layer(services, { listen }) provides") {
  /**
   * Runs a node until the scope closes, then drains it. The node is ready once the layer is built. Building
   * waits until the node has caught up and, if it is to be a voter, has its vote. The wait ends early if all
   * other known nodes refuse connections for 2 s, or with a warning after one minute of waiting for them. The node
   * is then ready too, once it has loaded its own data, but its database may be unavailable until it has joined.
   *
   * `group`: the services to offer besides the built-in ones. Requires a handler for each.
   */
  static readonly layer = <Rpcs extends Rpc.Any, EngineError = never>(
    group: RpcGroup.RpcGroup<Rpcs>,
    options: CloudNodeOptions<EngineError>
  ): Layer.Layer<
    CloudNode | Database | NodeRequests,
    | Address.InvalidAddress
    | ListenFailed
    | DiskFailed
    | StorageOpenError
    | NoDisk
    | NameTaken
    | NoInfer<EngineError>,
    Rpc.ToHandler<Rpcs> | MiddlewareOf<Rpcs> | Transport | Load | SecureRandom.SecureRandom
  > =>
    // `Layer.fresh`, so that two nodes in one program share nothing.
    Layer.fresh(Tracing.detach(Layer.unwrap(assemble(group as never, options as never)))) as never
}

/** The features of a node, in the order in which they are built and make it ready. */
const partsOf = (setup: NodeSetup, options: CloudNodeOptions, logBytes: number) => [
  BuiltIn.replicaPart(setup),
  BuiltIn.functionsPart(setup),
  BuiltIn.statusPart,
  Topics.part(setup),
  Limits.part(setup),
  Backup.part(setup, options, logBytes),
  Files.part(setup, options),
  DenyLists.part(setup),
  Admin.part(setup, options),
  ReferencePart.part(setup),
  Upgrades.part(setup, options.migrateAfter),
  Bounds.part(setup),
  TriggerPart.part(setup, options.voter === false),
  Declarations.part(setup, options.confirmExpiry),
  ComputeOnly.part(options)
]

/** Checks what the program has given, begins to listen, and returns the layer of the node. */
const assemble = Effect.fnUntraced(function* (
  group: RpcGroup.RpcGroup<never>,
  given: CloudNodeOptions
) {
  // Refuses a release of Effect whose internals have changed (OP4).
  checkEffect()
  const options = Production.withDataPlace(given)
  const transport = yield* transportOf("a CloudNode")
  // A JavaScript caller may omit `group`, which `servicesIssue` then reports.
  const issue =
    servicesIssue(group?.requests, BuiltIn.builtInServices.requests) ?? optionsIssue(options)
  if (issue !== undefined) return yield* Effect.die(new Error(issue))
  const services: NodeSetup["services"] = group.requests
  tellSimulator({ options, services })
  const outer = yield* Effect.context<never>()
  const libraries = NodePart.providedIn(outer)
  // JavaScript may give one collection without a list.
  const collections = [options.collections ?? []].flat()
  const libraryCollections = libraries.flatMap((part) => part.collections ?? [])
  const program = { services, collections, libraryCollections, context: outer }
  const { beforeEmptyStart, dataPlace } = Production.check(given, options, program)

  const identity = yield* Foundation.listen(transport, options)
  const { node } = identity
  const { memory } = yield* Load
  const budgets = memoryBudgets(memory?.heapBytes)
  const foundation = yield* Foundation.make(identity, options, budgets.log, beforeEmptyStart)
  const failures = FailureKeeper.make(node, outer)
  const access = Access.make({ ...program, context: failures.context }, options, {
    hasCloudKey: transport.isProven === true,
    hasUsers: libraries.some((part) => part.hasUsers)
  })
  // The collections of libraries come first in a cascade.
  const all = [...libraryCollections, ...collections]
  const references = new References(all)
  const triggers = new Triggers(all, references, failures.context)
  const threads = NodeThreads.find(services, outer)
  const logBytes = options.log?.retainedMaxBytes ?? budgets.log
  const parts: ReadonlyArray<NodePart.NodePart> = [
    ...partsOf({ ...program, node, references, triggers }, options, logBytes),
    Access.part(access),
    SingleNode.part(options, identity.otherSeeds),
    threads.part,
    ...libraries
  ]
  // What a client in this process needs, such as that of the handlers.
  const placement = withThreads(node, threads.slotsByService)
  const home = { ...identity, ...access, platform: transport, placement }

  // The log keeps up to 2 * `compactAfterBytes` = 3/4 of `retainedMaxBytes`, so it is compacted before it
  // is full. Otherwise a leader with a full log could wait forever for a snapshot.
  const compactAfterBytes = (logBytes * 3) / 8
  const ofDatabase = { ...options.databaseLimits, home: home.address, compactAfterBytes, memory }
  const start = startNode(identity.listener, options, identity.cluster, parts, foundation.onReady)
  // Read upwards: each layer is built with those below it.
  // What `provideMerge` adds is also there for the layers on top of the node.
  return Layer.effect(CloudNode, start).pipe(
    Layer.provide(
      Layer.provide(serverOf(group, parts, options, access, node), layerForHandlers(home))
    ),
    Layer.provide(NodePart.merge(parts, "handlers")),
    Layer.provideMerge(layerHome(home)),
    Layer.provideMerge(NodePart.stack(parts)),
    Layer.provideMerge(
      Layer.provide(Database.layer(ofDatabase), NodePart.merge(parts, "database"))
    ),
    Layer.provide(foundation.replication),
    Layer.provideMerge(NodeRequests.layer),
    Layer.provide(foundation.connections),
    Layer.provideMerge(Timeshare.layer),
    Layer.provide(Layer.succeedContext(forServer(failures.handler, budgets.bodies, options))),
    Layer.provideMerge(Layer.succeedContext(Context.merge(failures.sink, dataPlace)))
  )
})
