/** Publishes the state of a node as metrics. `docs/operating/observing.md` lists them. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { Database } from "@distri/database/node/Database"
import { fullInMaxMs } from "@distri/database/node/pure/Forecast"
import { cachedBytes } from "@distri/database/node/replica/vectorCache"
import * as LeaderChanges from "@distri/log/protocol/LeaderChanges"
import type { EngineServers } from "@distri/log/protocol/LogEngine"
import { LogMember } from "@distri/log/protocol/LogMember"
import * as WritePace from "@distri/log/raft/pure/WritePace"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import * as Instruments from "@distri/rpc/wire/Instruments"
import type { RpcError } from "@distri/rpc/request/RpcError"
import { Server } from "@distri/rpc/server/Server"
import type { LoadInfo, NodeId, NodeState } from "@distri/rpc/wire/UpdateInfo"
import * as Stall from "./pure/Stall.ts"
import type { Stalls } from "./stalls.ts"

/** Registers the metrics of a node until the scope closes. */
export const registerMetrics = Effect.fnUntraced(function* (
  node: NodeId,
  report: Report,
  stalls: Stalls
) {
  const instruments = yield* Instruments.make(node)
  const run = Effect.runSyncExitWith(yield* Effect.context<never>())
  // Exporters read synchronously. A source that suspends, as a custom `Load` may, reads as NaN.
  const sample: Sample = (source, select) => () => {
    const exit = run(source)
    return Exit.isSuccess(exit) ? Number(select(exit.value)) : NaN
  }
  registerRequests(instruments, yield* Server)
  registerProcess(instruments, sample, report)
  yield* registerLog(instruments, sample)
  registerDatabase(instruments, yield* Database)
  const { leaderChanges, servers, throttledMs } = yield* LogMember
  registerCauses(instruments, stalls, leaderChanges)
  for (const reason of WritePace.reasons)
    instruments.counter(
      "distri.log.throttled",
      "Time in which the node slowed its writers.",
      () => (throttledMs?.(reason) ?? 0) / 1000,
      { "distri.reason": reason, unit: "s" }
    )
  if (servers !== undefined) registerEngine(instruments, servers)
})

/** Makes the callback of a gauge, which runs `source` and selects a value. A boolean becomes 0 or 1. */
type Sample = <A>(source: Effect.Effect<A>, select: (value: A) => number | boolean) => () => number

/** The refusals to count. A counter is published even at 0, so that an alert sees its first increase. */
const refusals: ReadonlyArray<RpcError["_tag"]> = [
  "Overloaded",
  "Draining",
  "NotReady",
  "ServiceNotFound",
  "NotAuthorized",
  "VersionMismatch",
  "BodyTooLarge",
  "DeadlineExceeded"
]

const registerRequests = (
  { counter, gauge }: Instruments.Instruments,
  { requestStats }: Server["Service"]
) => {
  for (const outcome of ["completed", "failed", "cancelled", "handedBack"] as const)
    counter(
      "distri.requests.ended",
      "Accepted requests that have ended.",
      () => requestStats().counters[outcome],
      { outcome }
    )
  for (const reason of refusals)
    counter(
      "distri.requests.refused",
      "Requests that were refused on arrival.",
      () => requestStats().counters.refused[reason] ?? 0,
      { "error.type": reason }
    )
  gauge("distri.requests.queued", "Requests that wait to start.", () => requestStats().queued)
  gauge("distri.requests.running", "Running handlers.", () => requestStats().running)
}

/** What the node knows of its own process. */
interface Report {
  readonly state: Effect.Effect<NodeState>
  readonly load: Effect.Effect<LoadInfo>
  readonly clientCount: () => number
}

const registerProcess = (
  { gauge }: Instruments.Instruments,
  sample: Sample,
  { clientCount, load, state }: Report
) => {
  const isReady = sample(state, (state) => state === "ready")
  const heapUtilization = sample(load, ({ heapRatio }) => heapRatio)
  const delaySeconds = sample(load, ({ eventLoopP99Ms }) => eventLoopP99Ms / 1000)
  gauge("distri.node.ready", "1 if the node accepts requests.", isReady)
  gauge("distri.node.connections", "Open connections of clients.", clientCount)
  gauge("distri.node.heap.utilization", "Used heap, as a fraction of its limit.", heapUtilization)
  gauge("distri.node.event_loop.delay", "Recent 99th percentile.", delaySeconds, { unit: "s" })
}

const registerLog = Effect.fnUntraced(function* (
  { gauge }: Instruments.Instruments,
  sample: Sample
) {
  const { status } = yield* LogMember
  const { version } = yield* Database
  const { nodes } = yield* NodeTable
  const appliedIndex = sample(version, (version) => version)
  const hasLeader = sample(status, ({ leader }) => leader !== undefined)
  const isLeader = sample(status, ({ role }) => role === "leader")
  const term = sample(status, ({ term }) => term)
  const voterCount = sample(status, ({ voters }) => voters.length)
  const tolerance = sample(status, ({ faultTolerance }) => faultTolerance)
  // A follower's commit index covers only the entries that it has, so the leader's report counts too.
  const lag = sample(status, ({ commit, leader }) => {
    const leaderVersion = SubscriptionRef.getUnsafe(nodes).get(leader as NodeId)?.info.version ?? 0
    return Math.max(0, Math.max(commit, leaderVersion) - appliedIndex())
  })
  gauge("distri.log.has_leader", "1 if the node knows a leader.", hasLeader)
  gauge("distri.log.is_leader", "1 if the node is the leader.", isLeader)
  gauge("distri.log.term", "The Raft term, which rises with each election.", term)
  gauge("distri.log.voters", "The number of voters.", voterCount)
  gauge("distri.log.fault_tolerance", "Voters that can fail before writes stop.", tolerance)
  gauge("distri.log.lag", "Committed entries that the node has not applied.", lag)
  gauge("distri.database.version", "The index of the last applied entry.", appliedIndex)
})

/** Their only attribute is the cause: users are for the operator's eyes (OB18). */
const registerCauses = (
  { counter }: Instruments.Instruments,
  { totalMs }: Stalls,
  changes: LeaderChanges.LeaderChanges | undefined
) => {
  for (const cause of Stall.causes)
    counter(
      "distri.node.stalled",
      "Time in which the thread stood still for half a second or more.",
      () => totalMs(cause) / 1000,
      { "distri.reason": cause, unit: "s" }
    )
  for (const cause of LeaderChanges.causes)
    counter(
      "distri.log.leader_changes",
      "Changes of the leader that the node has seen.",
      () => changes?.count(cause) ?? 0,
      { "distri.reason": cause }
    )
}

const registerEngine = ({ gauge }: Instruments.Instruments, servers: () => EngineServers) => {
  const count = (isSynchronous: boolean) => () =>
    servers().standbys.filter((standby) => standby.isSynchronous === isSynchronous).length
  // NaN if the server hides a lag, so that it does not pass for none.
  const lag = () => Math.max(0, ...servers().standbys.map(({ lagBytes }) => lagBytes ?? NaN))
  gauge("distri.engine.up", "1 if the node can use the server.", () =>
    Number(servers().problem === undefined)
  )
  for (const mode of ["synchronous", "asynchronous"])
    gauge("distri.engine.standbys", "Connected standbys.", count(mode === "synchronous"), { mode })
  gauge(
    "distri.engine.standbys.needed",
    "Standbys that a write waits for.",
    () => servers().standbysNeeded
  )
  gauge("distri.engine.standbys.lag", "What the slowest standby has yet to apply.", lag, {
    unit: "By"
  })
}

const registerDatabase = (
  { counter, gauge }: Instruments.Instruments,
  { fullness, integrity, slowQueries, usage }: Database["Service"]
) => {
  if (integrity !== undefined) {
    const { status } = integrity
    gauge("distri.database.differs", "1 if the replica is damaged, or no majority agrees.", () =>
      Number(status().state !== "ok")
    )
    counter("distri.database.repairs", "Repairs of the replica.", () => status().repairs)
  }
  // Only a custom `Database` lacks them.
  if (slowQueries !== undefined)
    counter(
      "distri.database.slow_queries",
      "Reads and writes by filter that examined far more documents than they returned.",
      slowQueries.total
    )
  if (usage === undefined) return
  gauge("distri.database.documents", "Documents in all collections.", () => usage().documents)
  gauge("distri.database.size", "Documents and index entries.", () => usage().bytes, { unit: "By" })
  gauge("distri.database.vector_cache", "Packed copies of indexed vectors.", cachedBytes, {
    unit: "By"
  })
  gauge(
    "distri.database.utilization",
    "The highest utilization among the limits on documents, bytes and heap.",
    () => usage().utilization
  )
  if (fullness !== undefined) registerForecast(gauge, fullness)
}

const registerForecast = (
  gauge: Instruments.Instruments["gauge"],
  fullness: NonNullable<Database["Service"]["fullness"]>
) => {
  const named = new Set<string>()
  let fastest: string | undefined
  const secondsToFull = () => {
    const { forecast, isFull } = fullness()
    const collection = (fastest = forecast?.collection)
    if (collection !== undefined && !named.has(collection)) {
      named.add(collection)
      gauge(
        "distri.database.fastest_growing",
        "1 for the collection that fills the database fastest.",
        () => Number(fastest === collection),
        { "db.collection.name": collection }
      )
    }
    return isFull ? 0 : Math.round((forecast?.fullInMs ?? fullInMaxMs) / 1000)
  }
  gauge(
    "distri.database.time_to_full",
    "When the database will be full at the current rate; at most a year.",
    secondsToFull,
    { unit: "s" }
  )
}
