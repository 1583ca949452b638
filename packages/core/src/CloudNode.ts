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
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import * as Language from "@distri/store/command/Language"
import { CurrentGate, type Gate } from "@distri/database/caller/Gate"
import { Database } from "@distri/database/node/Database"
import { DatabaseServices } from "@distri/database/node/DatabaseServices"
import { CurrentReferences, References } from "@distri/database/node/references/references"
import { CurrentTriggers, Triggers } from "@distri/database/node/triggers/triggers"
import * as Files from "@distri/functions/files/node"
import { ReadFile } from "@distri/functions/files/ReadFile"
import * as Functions from "@distri/functions/node/serve"
import * as Topics from "@distri/features/topics/node"
import { Halt } from "@distri/rpc/base/Halt"
import { LogServices } from "@distri/log/protocol/LogServices"
import { ClusterId, type Unavailable } from "@distri/log/protocol/ReplicatedLog"
import type { DiskFailed } from "@distri/log/storage/Disk"
import type { StorageOpenError } from "@distri/log/storage/StorageOpenError"
import { memoryBudgets } from "@distri/rpc/base/memoryBudgets"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NameRegistry, type NameTaken } from "@distri/rpc/nodes/NameRegistry"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { Load } from "@distri/rpc/base/Load"
import * as Admission from "@distri/rpc/admission/pure/Admission"
import { CurrentDenyList, DenyList } from "@distri/rpc/request/DenyList"
import * as Timeshare from "@distri/rpc/admission/timeshare"
import { DatabaseVersion, DefersAccess, Server, ServiceLimits } from "@distri/rpc/server/Server"
import type { MiddlewareOf } from "@distri/rpc/service/Service"
import * as Tracing from "@distri/rpc/wire/Tracing"
import { NodeId, type NodeState, type UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import { CurrentStart } from "@distri/rpc/base/StartProgress"
import * as NodeThreads from "@distri/rpc/threads/NodeThreads"
import * as Address from "@distri/rpc/transport/Address"
import * as SelfConnections from "@distri/rpc/transport/SelfConnections"
import { type ListenFailed, type Transport, transportOf } from "@distri/rpc/transport/Transport"
import { AccessServices } from "@distri/features/admin/AccessServices"
import * as BackupService from "@distri/features/backup/BackupService"
import { layer as workflowHandlers } from "@distri/features/admin/WorkflowServices"
import { layer as consumerHandlers } from "@distri/features/topics/ConsumerServices"
import { DataServices } from "@distri/features/upgrades/DataServices"
import { UserServices } from "@distri/features/admin/UserServices"
import { Extension } from "@distri/features/node/Extension"
import * as Data from "@distri/features/upgrades/part"
import * as TriggerPart from "@distri/features/triggers/part"
import * as Keep from "@distri/features/bounds/part"
import * as FailureKeeper from "@distri/features/monitoring/failures/keeper"
import * as Limiter from "@distri/features/limits/limiter"
import * as Presences from "@distri/features/presence/node"
import { CurrentTail } from "@distri/database/node/replica/replica"
import type { LogTail } from "@distri/features/backup/pure/LogTail"
import * as NodeStorage from "@distri/features/backup/layer"
import * as LogHold from "@distri/features/backup/logHold"
import { backupCallers, isSchedule } from "@distri/features/backup/options"
import * as MoveServices from "@distri/features/admin/MoveServices"
import { layerRaftTransport } from "@distri/features/node/NodeCall"
import * as NodePart from "@distri/features/node/NodePart"
import { NodeRequests } from "@distri/features/node/NodeRequests"
import type { Stats } from "@distri/features/monitoring/Stats"
import { StorageStats } from "@distri/features/monitoring/StatusServices"
import { tellSimulator } from "./cloud/Simulator.ts"
import { GateService } from "./cloud/GateService.ts"
import { builtInServices, builtInServicesFor, guardedServices } from "./cloud/builtInServices.ts"
import { reportProgress } from "./cloud/catchUp.ts"
import * as ComputeOnly from "./cloud/computeOnly.ts"
import { makeVersionReader } from "./cloud/databaseVersion.ts"
import {
  configuredCallers,
  databaseCallers,
  forOperator
} from "./cloud/options/configuredCallers.ts"
import { embeddedLog } from "./cloud/embeddedLog.ts"
import * as ExternalLog from "./cloud/externalLog.ts"
import * as HandlerClient from "./client/protocol/handlerClient.ts"
import { startNode } from "./cloud/lifecycle.ts"
import * as Capacity from "./cloud/capacity.ts"
import * as OtherNodes from "./cloud/otherNodes.ts"
import * as OtherReplicas from "./cloud/otherReplicas.ts"
import * as NodeGate from "./cloud/nodeGate.ts"
import * as NodeList from "./cloud/reports/nodeList.ts"
import { withThreads } from "./cloud/threadPlacement.ts"
import {
  optionsIssue,
  parseAdvertised,
  requireSeeds,
  servicesIssue
} from "./cloud/options/validation.ts"
import { NoDisk } from "./cloud/NoDisk.ts"
import * as NodeReport from "./cloud/reports/NodeReport.ts"
import * as Production from "./cloud/Production.ts"
import { kindsOf, ServiceKinds } from "./cloud/ServiceKinds.ts"
import * as SingleNode from "./cloud/SingleNode.ts"
import { checkEffect } from "./cloud/effectProbes.ts"
import type { CloudNodeOptions } from "./cloud/options/CloudNodeOptions.ts"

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

const statusHandlers = Layer.mergeAll(NodeReport.layerStats, NodeList.layer, OtherReplicas.handlers)

/** Listens first and then composes the layers, because with port 0 the address is not known earlier. */
const assemble = Effect.fnUntraced(function* (
  group: RpcGroup.RpcGroup<never>,
  given: CloudNodeOptions
) {
  checkEffect()
  const options = Production.place(given)
  const transport = yield* transportOf("a CloudNode")
  // A JavaScript caller may omit `group`, which `servicesIssue` then reports.
  const issue = servicesIssue(group?.requests, builtInServices.requests) ?? optionsIssue(options)
  if (issue !== undefined) return yield* Effect.die(new Error(issue))
  tellSimulator({ options, services: group.requests })
  const { beforeEmptyStart, placed } = checkData(group, given, options)
  const listenAddress = yield* Effect.fromResult(Address.parse(options.listen))
  const advertised = yield* Effect.fromResult(parseAdvertised(options.advertise))
  const seeds = yield* Effect.fromResult(Address.seeds(options.seeds ?? []))
  const listener = yield* transport.listen(listenAddress)
  const address = advertised ?? listener.address
  const node = NodeId.make(options.name ?? address)
  const otherSeeds = seeds.filter((seed) => seed !== listener.address && seed !== address)
  requireSeeds(options, otherSeeds)
  const cluster = options.cluster ?? "distri"

  const initialReport = NodeReport.initial(node, address, yield* Clock.currentTimeMillis)
  const Nodes = nodesLayer({ cluster, self: initialReport })
  const Connections = ConnectionPool.layer({ seeds: otherSeeds, hello: { cluster, node } })
  const { memory } = yield* Load
  const budgets = memoryBudgets(memory?.heapBytes)
  const identity = { cluster: ClusterId.make(cluster), node, address }
  const Log = logLayer(options, { ...identity, beforeEmptyStart }, budgets.log, otherSeeds)
  const start = yield* reportProgress(options)
  const failures = FailureKeeper.make(node, yield* Effect.context<never>())
  const access = accessOf(group, options, failures.context, transport)
  const { database, gate } = access
  const { language = Language.latest } = options
  const self = yield* SelfConnections.make(transport, listener, address)
  const { ofDatabase, parts, placement } = partsOf(group, options, access, node, otherSeeds)
  const home = { ...identity, ...self, platform: transport, database, gate, placement }
  // `Extension` is the layer that was passed to `buildInNode`, if any.
  const Handlers = Layer.merge(builtInHandlers(group, options, home, parts), yield* Extension)
  const logBytes = options.log?.retainedMaxBytes ?? budgets.log
  const tail = NodeStorage.tailFor(options, logBytes, yield* Clock.Clock)
  const { offered, withHold, withStorage } = storageOf(group, node, options, tail)
  const RpcServer = serverLayer(offered, language, node, access, parts).pipe(
    Layer.provide(HandlerClient.layer(home))
  )
  // The log keeps up to 2 * `compactAfterBytes` = 3/4 of `retainedMaxBytes`, so it is compacted before it
  // is full. Otherwise a leader with a full log could wait forever for a snapshot.
  const compactAfterBytes = (logBytes * 3) / 8
  return Layer.effect(CloudNode, startNode(self.listener, options, cluster, start.finish)).pipe(
    Layer.merge(HandlerClient.layerHome(home)),
    Layer.provide(RpcServer),
    Layer.provide(Handlers),
    withStorage,
    Layer.provide(Limiter.layer(node)),
    Layer.provideMerge(Topics.layer(node, group.requests)),
    Layer.provideMerge(
      Database.layer({ ...options.databaseLimits, home: address, compactAfterBytes, memory }).pipe(
        Layer.provide(Layer.succeedContext(Context.add(ofDatabase, CurrentTail, tail))),
        withHold
      )
    ),
    Layer.provide(NodeReport.StatsSource.layer),
    Layer.provide(otherNodesLayer(initialReport, language, options)),
    Layer.provide(Layer.tap(Log, () => start.logOpened)),
    Layer.provide(Layer.succeed(CurrentStart, start.progress)),
    Layer.provideMerge(NodeRequests.layer),
    Layer.provide(Connections),
    Layer.provide(Nodes),
    Layer.provideMerge(Timeshare.layer),
    Layer.provide(Layer.succeedContext(forServer(failures.handler, budgets.bodies, options))),
    Layer.provideMerge(Layer.succeedContext(Context.merge(failures.sink, placed)))
  )
})

const usesStorage = (group: RpcGroup.RpcGroup<never>, { backup, collections }: CloudNodeOptions) =>
  Files.areUsedBy(group.requests.values(), collections) || isSchedule(backup)

const checkData = (
  group: RpcGroup.RpcGroup<never>,
  given: CloudNodeOptions,
  options: CloudNodeOptions
) => {
  const hasStorage = usesStorage(group, options)
  const hasCollections = [options, ...NodePart.provided()].some((each) => each.collections?.length)
  return {
    placed: Production.checkPlace(given, options, hasStorage || hasCollections),
    beforeEmptyStart: hasStorage ? Production.checkStorage(options) : undefined
  }
}

const logLayer = (...[options, self, logBytes, seeds]: Parameters<typeof embeddedLog>) =>
  options.engine
    ? ExternalLog.layer(options.engine, self, options)
    : embeddedLog(options, self, logBytes, seeds)

/** What the database needs from the other nodes. */
const otherNodesLayer = (self: UpdateInfo, language: number, options: CloudNodeOptions) =>
  Layer.mergeAll(
    OtherNodes.layer(self.node, language, options.engine !== undefined),
    OtherReplicas.layer(self.node),
    Capacity.layer(self, options.databaseLimits)
  )

const forServer = (handler: Context.Context<never>, bodyBytes: number, options: CloudNodeOptions) =>
  handler.pipe(
    Context.add(CurrentDenyList, new DenyList()),
    Context.add(DefersAccess, ComputeOnly.defersAccess(options)),
    Context.add(ServiceLimits, Admission.limitsFor(bodyBytes, options.limits))
  )

/** Who may use what on this node. */
const accessOf = (
  group: RpcGroup.RpcGroup<never>,
  options: CloudNodeOptions,
  context: Context.Context<never>,
  { isProven }: Transport["Service"]
) => {
  const guarded = guardedServices.merge(DataServices, UserServices)
  const gate = NodeGate.make(options, group.requests, guarded.requests, context)
  const given = ComputeOnly.defersAccess(options) ? "nodes" : options.database
  const [database, backup] = [databaseCallers(given, gate.options.hasUsers), backupCallers(options)]
  const callers = configuredCallers({ database, backup }, { hasCloudKey: isProven === true })
  return { context, gate, database, callers, forOperator: forOperator(backup) }
}

/** The parts that the program has provided, and the node's own. Their collections come first in a cascade. */
const partsOf = (
  group: RpcGroup.RpcGroup<never>,
  options: CloudNodeOptions,
  { context, gate }: { readonly context: Context.Context<never>; readonly gate: Gate },
  node: NodeId,
  otherSeeds: ReadonlyArray<string>
) => {
  const provided = NodePart.provided()
  const collections = [...provided.map((part) => part.collections), options.collections ?? []]
  const references = new References(collections.flat())
  const triggers = new Triggers(collections.flat(), references, context)
  const threads = NodeThreads.find(group.requests)
  return {
    parts: [
      ...provided,
      ...Data.partsFor(options, references, node),
      ...Keep.partsFor(options.collections, node),
      ...TriggerPart.partsFor(triggers, node),
      ...ComputeOnly.partsFor(options),
      ...SingleNode.partsFor(options, otherSeeds),
      ...threads.parts
    ],
    placement: withThreads(node, threads.slotsByService),
    ofDatabase: Context.make(CurrentGate, gate).pipe(
      Context.add(CurrentReferences, references),
      Context.add(CurrentTriggers, triggers)
    )
  }
}

const nodesLayer = (options: Parameters<typeof NameRegistry.layer>[0]) =>
  NameRegistry.layer(options).pipe(
    Layer.provideMerge(NodeTable.layer),
    Layer.provideMerge(Halt.layer)
  )

/** Only a node with files or scheduled backups opens its storage. */
const storageOf = (
  group: RpcGroup.RpcGroup<never>,
  node: NodeId,
  options: CloudNodeOptions,
  tail: LogTail | undefined
) => {
  const isUsed = usesStorage(group, options)
  const hold = NodeStorage.holdFor(options)
  const files = Files.layer(options.database)
  const layer = Layer.provideMerge(files, NodeStorage.layer(node, options, tail, hold))
  return {
    offered: isUsed ? group.add(StorageStats as never, ReadFile as never) : group,
    withHold: <A, E, R>(inner: Layer.Layer<A, E, R>) =>
      hold ? (Layer.provide(inner, LogHold.layer(hold)) as typeof inner) : inner,
    withStorage: <A, E, R>(inner: Layer.Layer<A, E, R>) =>
      isUsed ? (Layer.provideMerge(inner, layer) as typeof inner) : inner
  }
}

const builtInHandlers = (
  group: RpcGroup.RpcGroup<never>,
  options: CloudNodeOptions,
  home: HandlerClient.Home,
  parts: ReadonlyArray<NodePart.NodePart>
) =>
  Layer.mergeAll(
    DatabaseServices.layer,
    LogServices.layer,
    Layer.provide(AccessServices.layer(home.node), layerRaftTransport),
    BackupService.layer,
    MoveServices.layer(options),
    workflowHandlers,
    consumerHandlers(home.node),
    statusHandlers,
    Capacity.handler,
    Presences.withFunctions(group.requests, home.node),
    ...parts.map(({ handlers }) => Layer.provide(handlers, HandlerClient.layerHome(home)))
  )

/** Serves the application's services, and the built-in ones that go with them. */
const serverLayer = (
  group: RpcGroup.RpcGroup<never>,
  language: number,
  node: NodeId,
  access: ReturnType<typeof accessOf>,
  parts: ReadonlyArray<NodePart.NodePart>
) => {
  const kinds = kindsOf(group.requests.values())
  const services = group
    .merge(builtInServicesFor(language), Functions.servicesFor(group.requests))
    .add(...(parts.flatMap((part) => part.services) as Array<never>))
    .add(...(kinds.length > 0 ? [ServiceKinds] : []))
    .add(...(access.gate.isGuarding ? [GateService] : []))
  return Server.layer(services, node, access.callers, access.forOperator).pipe(
    Layer.provide([ServiceKinds.toLayer(() => Effect.succeed(kinds)), NodeGate.serve(access.gate)]),
    Layer.provide(Layer.effect(DatabaseVersion, makeVersionReader))
  )
}
