/**
 * Takes a node through its states, once `CloudNode.layer` has built its parts: accepts connections, catches
 * up with the log, reports `ready`, and drains when the scope closes.
 */
import * as Deferred from "effect/Deferred"
import * as Duration from "effect/Duration"
import * as Fiber from "effect/Fiber"
import type * as Scope from "effect/Scope"
import * as Effect from "effect/Effect"
import { Database } from "@distri/database/node/Database"
import * as WriteHold from "@distri/database/node/replica/writeHold"
import { Halt } from "@distri/rpc/base/Halt"
import { LogMember, noCloudMessage } from "@distri/log/protocol/LogMember"
import type { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { millisOf } from "@distri/rpc/base/millisOf"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NameRegistry } from "@distri/rpc/nodes/NameRegistry"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { Server } from "@distri/rpc/server/Server"
import * as ServerConnection from "@distri/rpc/server/ServerConnection"
import type { NodeId, NodeState } from "@distri/rpc/wire/UpdateInfo"
import type * as Address from "@distri/rpc/transport/Address"
import type { Connection, Listener } from "@distri/rpc/transport/Transport"
import { ConnectionsMax } from "@distri/rpc/transport/TransportLimits"
import { dieWithAdvice } from "@distri/features/node/dieWithAdvice"
import { registerMetrics } from "@distri/features/monitoring/nodeMetrics"
import { makeDiagnose } from "@distri/features/monitoring/diagnose"
import * as Stalls from "@distri/features/monitoring/stalls"
import type { NodePart } from "@distri/features/node/NodePart"
import { tellSimulator } from "./Simulator.ts"
import * as Announcer from "./reports/Announcer.ts"
import { drain } from "./Drain.ts"
import * as NodeReport from "./reports/NodeReport.ts"
import { catchUp } from "./catchUp.ts"
import * as ComputeOnly from "./computeOnly.ts"
import * as Reporting from "./reports/reporting.ts"
import * as NodeList from "./reports/nodeList.ts"
import * as OldNodes from "./oldNodes.ts"
import { detailedStats, StatsSource } from "./reports/statusHandlers.ts"

/** The fields of `CloudNodeOptions` that the lifecycle reads. */
interface Options extends ComputeOnly.Options {
  readonly capacity?: number
  readonly data?: string | undefined
  readonly drainTimeout?: Duration.Input
  readonly leaveOnStop?: boolean | undefined
}

/** Returns the `CloudNode` service once the node is ready. Closing the scope drains the node. */
export const startNode = Effect.fnUntraced(function* (
  listener: Listener,
  options: Options,
  cluster: string,
  parts: ReadonlyArray<NodePart>,
  onReady: Effect.Effect<void>
) {
  const server = yield* Server
  const halt = yield* Halt
  const member = yield* LogMember
  const names = yield* NameRegistry
  const { node } = names.self
  const drainTimeout = Duration.millis(millisOf(options.drainTimeout ?? "25 seconds"))
  const report = yield* NodeReport.make({
    self: names.self,
    capacity: options.capacity,
    unreported: ComputeOnly.unreportedServices(options)
  })
  const { host, integrity } = yield* Database
  tellSimulator({ findReplicaProblem: integrity?.findProblem })
  const watchStalls = yield* publishStats(node, report, cluster)

  const connectionContext = yield* makeConnectionContext(cluster, report)
  let lastConnectionId = 0
  const accept = (connection: Connection) =>
    ServerConnection.serve(connectionContext, connection, ++lastConnectionId)
  yield* Effect.forkScoped(listener.run((connection) => halt.guard(accept(connection))))

  const reportRecipients = yield* NodeList.start(node)
  const announceState = yield* Reporting.startReporting(report, reportRecipients)
  yield* report.setState("catchingUp")
  // Startup aborts on a fatal error, if another process has this node's name, or if another node is too old.
  const tooOld = Effect.flatMap((yield* ConnectionPool).awaitOldRelease, ({ address, error }) =>
    dieWithAdvice(`this node cannot join the node at ${address}: ${error.message}`)
  )
  yield* Effect.raceAllFirst([prepare(parts), halt.stopped, names.conflict, tooOld])
  // A name conflict that appears later halts the node.
  yield* Effect.forkScoped(halt.guard(Effect.orDie(names.conflict)))
  const unreachableSeeds = member.unreachableSeeds()
  if (unreachableSeeds.length > 0)
    yield* Effect.logWarning(
      `this node is serving, but the database is unavailable: ${noCloudMessage(unreachableSeeds)}`
    )
  yield* server.open
  yield* report.setState("ready")
  yield* announceState
  yield* onReady
  if (host) WriteHold.announce(host, Effect.runForkWith(Fiber.getCurrent()!.context))

  if (watchStalls !== undefined) yield* Effect.forkScoped(watchStalls)
  yield* Effect.forkScoped(reportHalt(halt, report))
  yield* Effect.forkScoped(reportRepairs(report, announceState))
  // Added last, so that it runs first.
  yield* Effect.addFinalizer(() =>
    drain({
      server,
      announce: Effect.andThen(report.setState("draining"), announceState),
      clientCount: report.clientCount,
      transferLeadership: Effect.ignore(member.transferLeadership),
      leave: Effect.ignore(leaveIfNeeded(member, node, options)),
      drainTimeout
    }).pipe(Effect.andThen(report.setState("stopped")))
  )
  const started = {
    node,
    address: names.self.address as Address.Address,
    state: report.state,
    stats: report.stats,
    leave: member.leave,
    halted: halt.stopped
  }
  tellSimulator({ node: started, context: Fiber.getCurrent()!.context })
  return started
})

/** Catches up with the log, and then lets each part make the node ready. */
const prepare = Effect.fnUntraced(function* (parts: ReadonlyArray<NodePart>) {
  const hasCaughtUp = yield* catchUp
  for (const { beforeReady } of parts)
    if (beforeReady) yield* beforeReady(hasCaughtUp) as Effect.Effect<void>
})

/** Supplies the stats services and the metrics. Returns the watch for stalls, which a start would only trip. */
const publishStats = Effect.fnUntraced(function* (
  node: NodeId,
  report: NodeReport.NodeReport,
  cluster: string
) {
  const server = yield* Server
  const stalls = yield* Stalls.make
  const stats = detailedStats(server, report, cluster)
  const diagnose = yield* makeDiagnose(stalls)
  // The handlers of the stats services were built earlier, and wait for this value.
  yield* Deferred.succeed(yield* StatsSource, { detailedStats: stats, diagnose, server })
  yield* registerMetrics(node, report, stalls)
  return stalls.watch
})

/** A node is not `ready` while its replica is damaged, so that clients and load balancers turn to the others. */
const reportRepairs = Effect.fnUntraced(function* (
  report: NodeReport.NodeReport,
  announce: Effect.Effect<void>
) {
  const { barrier, integrity } = yield* Database
  if (integrity === undefined) return
  const change = (from: NodeState, to: NodeState) =>
    Effect.flatMap(report.state, (state) =>
      state === from ? Effect.andThen(report.setState(to), announce) : Effect.void
    )
  for (;;) {
    yield* integrity.awaitDamage
    yield* change("ready", "catchingUp")
    yield* integrity.awaitRepair
    yield* Effect.ignore(barrier)
    yield* change("catchingUp", "ready")
  }
})

/** If the node halts, sets its state to `failed` and logs the cause. */
const reportHalt = (halt: Halt["Service"], report: NodeReport.NodeReport) =>
  Effect.tapDefect(halt.stopped, (defect) =>
    Effect.andThen(
      report.setState("failed"),
      Effect.logFatal(
        isInvariantViolation(defect)
          ? "invariant violated; stopping this node"
          : "fatal error; stopping this node",
        defect
      )
    )
  )

/** Compares by name, because each package has its own `InvariantViolation` class. */
const isInvariantViolation = (defect: unknown): boolean =>
  defect instanceof Error && defect.name === "InvariantViolation"

/**
 * Removes a stopping node from the members if `leaveOnStop` says so. Without that option, a node that has no
 * `data` folder always leaves; for a node that has one, its role decides.
 */
const leaveIfNeeded = (
  { leaveForShutdown, status }: LogMember["Service"],
  node: string,
  { data, leaveOnStop }: Options
): Effect.Effect<void, Unavailable> => {
  if (leaveOnStop !== undefined) return leaveOnStop ? leaveForShutdown : Effect.void
  if (data === undefined) return leaveForShutdown
  // A member stays, except the sole voter: if that stayed, all writes would wait for its return. A replica
  // is not a member, but its leaving tells the leader not to promote it now.
  return Effect.flatMap(status, ({ role, voters }) =>
    role === "replica" || (voters.length === 1 && voters[0] === node)
      ? leaveForShutdown
      : Effect.void
  )
}

/** Builds the state and callbacks that all incoming connections share. */
const makeConnectionContext = Effect.fnUntraced(function* (
  cluster: string,
  { state, trackClient }: NodeReport.NodeReport
): Effect.fn.Return<
  ServerConnection.ServerContext,
  never,
  Server | LogMember | NodeTable | NameRegistry | Scope.Scope
> {
  const server = yield* Server
  const table = yield* NodeTable
  const { release: releaseName, self, claim: claimName } = yield* NameRegistry
  const acceptReport = NodeReport.accept(table)
  return {
    node: self.node,
    cluster,
    server,
    trackClient,
    refuseOld: yield* OldNodes.makeRefusal(self, state),
    quota: new ServerConnection.ConnectionQuota(yield* ConnectionsMax),
    announce: yield* Announcer.make(self.node, server.mayCall),
    onRaftFrame: (yield* LogMember).receive,
    // A report that describes another node than its sender claims no name, and `acceptReport` drops it.
    onReport: (sender, info, inbound) =>
      sender === info.node
        ? Effect.andThen(claimName(inbound, info), acceptReport(sender, info))
        : acceptReport(sender, info),
    onClose: releaseName,
    onHeartbeat: table.heard
  }
})
