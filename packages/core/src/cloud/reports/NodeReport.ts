/** Tracks a node's state, and builds its report (`UpdateInfo`) and its `Stats`. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Ref from "effect/Ref"
import { Database } from "@distri/database/node/Database"
import { LogMember, type LogStatus } from "@distri/log/protocol/LogMember"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { monotonicMs } from "@distri/rpc/base/monotonicMs"
import { release } from "@distri/rpc/wire/release"
import { protocol } from "@distri/rpc/wire/Handshake"
import { Server } from "@distri/rpc/server/Server"
import type { Address } from "@distri/rpc/transport/Address"
import { Load } from "@distri/rpc/base/Load"
import type { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { damagedDigest, Stats } from "@distri/features/monitoring/Stats"
import {
  Incarnation,
  type LoadInfo,
  type NodeId,
  type NodeState,
  UpdateInfo
} from "@distri/rpc/wire/UpdateInfo"
import { loadChanged } from "./pure/UpdateSchedule.ts"

/**
 * Records a report received from the node `from`. Drops the report if it describes another node.
 *
 * @category combinators
 */
export const accept =
  ({ report: recordReport }: NodeTable["Service"]) =>
  (from: NodeId, info: UpdateInfo): Effect.Effect<void> =>
    from === info.node
      ? recordReport(info)
      : Effect.logWarning(`dropped a report from ${from} that describes another node, ${info.node}`)

/**
 * The source of a node's reports and stats. A report itself is an `UpdateInfo`.
 *
 * @category models
 */
export interface NodeReport {
  readonly state: Effect.Effect<NodeState>
  readonly setState: (state: NodeState) => Effect.Effect<void>
  /** The report as of now. Each run assigns the next sequence number. */
  readonly current: Effect.Effect<UpdateInfo>
  /** Whether the earlier report `info` is still accurate in the fields that other nodes act on. */
  readonly isCurrent: (info: UpdateInfo) => Effect.Effect<boolean>
  readonly load: Effect.Effect<LoadInfo>
  readonly stats: Effect.Effect<Stats>
  /** The number of open client connections. */
  readonly clientCount: () => number
  /** Counts a client's connection while `serveConnection` runs. */
  readonly trackClient: <A, E, R>(serveConnection: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
}

/**
 * Returns the initial report of a starting node: only its identity and address are meaningful.
 *
 * @category constructors
 */
export const initial = (node: NodeId, address: Address, startedAtMs: number): UpdateInfo =>
  new UpdateInfo({
    node,
    address,
    incarnation: Incarnation.make(startedAtMs),
    seq: 0,
    state: "starting",
    role: "replica",
    version: 0,
    load: { inFlight: 0, queued: 0, eventLoopP99Ms: 0, heapRatio: 0 },
    capacity: 1,
    services: [],
    protocol,
    clock: startedAtMs
  })

/** @category constructors */
export const make = Effect.fnUntraced(function* (options: {
  /** The result of `initial`. */
  readonly self: UpdateInfo
  /** The node's relative weight in placement. Default: the number of cores. */
  readonly capacity: number | undefined
  /** The services that reports omit. */
  readonly unreported?: ReadonlySet<string>
}): Effect.fn.Return<NodeReport, never, Database | ReplicatedLog | LogMember | Load | Server> {
  const database = yield* Database
  const log = yield* ReplicatedLog
  const member = yield* LogMember
  const processLoad = yield* Load
  const server = yield* Server
  const startMonotonicMs = yield* monotonicMs
  const { clientCount, outages, setState, state, trackClient } = yield* makeStateTracker
  const { address, incarnation, node } = options.self
  const nodeFields = {
    node,
    address,
    incarnation,
    capacity: options.capacity ?? processLoad.cores
  }
  let nextSeq = options.self.seq + 1

  const load = Effect.map(processLoad.sample, (sample): LoadInfo => {
    const { queued, running, longLived } = server.requestStats()
    // Long polls and streams (`longLived`) do not count as load.
    return { ...sample, inFlight: running - longLived, queued }
  })
  const cheapStatus = { state, load, logStatus: member.status }
  // The digest is read first: computing it may yield to other fibers, which would make the rest stale.
  const readStatus = Effect.all({
    digest: database.digest,
    ...cheapStatus,
    collections: database.collections
  })

  const current = Effect.gen(function* () {
    const { digest, logStatus, ...status } = yield* readStatus
    return UpdateInfo.truncated({
      ...nodeFields,
      ...status,
      seq: nextSeq++,
      role: logStatus.role,
      version: digest.version,
      digest: { index: digest.version, value: digest.digest },
      services: server.services().filter(({ name }) => !options.unreported?.has(name)),
      protocol,
      clock: yield* Clock.currentTimeMillis
    })
  })

  const isCurrent = (info: UpdateInfo) =>
    Effect.map(Effect.all({ ...cheapStatus, version: database.version }), ({ logStatus, ...now }) =>
      // Reuses `info.services`: only their number is compared, and that is fixed once the `Server` is built.
      isUnchanged(info, { ...now, role: logStatus.role, services: info.services })
    )

  const stats = Effect.gen(function* () {
    const { counters, longLived: _, ...requestStats } = server.requestStats()
    const nowMonotonicMs = yield* monotonicMs
    const { digest, logStatus, ...status } = yield* readStatus
    return new Stats({
      ...nodeFields,
      ...status,
      ...digest,
      ...(database.integrity?.status().state === "damaged" && { digest: damagedDigest }),
      ...logStatsOf(logStatus),
      ...counters,
      ...requestStats,
      refused: { ...counters.refused },
      release,
      uptimeMs: nowMonotonicMs - startMonotonicMs,
      connections: clientCount(),
      outages: outages(),
      durability: log.info.durability
    })
  })

  return { state, setState, trackClient, clientCount, current, isCurrent, load, stats }
})

const isUnchanged = (before: UpdateInfo, now: Parameters<typeof UpdateInfo.contentKey>[0]) =>
  UpdateInfo.contentKey(before) === UpdateInfo.contentKey(now) &&
  !loadChanged(before.load, now.load)

const logStatsOf = ({ leader, role, faultTolerance, term, voters }: LogStatus) => ({
  role,
  survives: faultTolerance,
  term,
  voters,
  ...(leader !== undefined && { leader })
})

/**
 * Tracks the node's state, and counts its client connections and outages: the times that it left `ready`
 * other than to drain.
 */
const makeStateTracker = Effect.gen(function* () {
  const ref = yield* Ref.make<NodeState>("starting")
  let clientCount = 0
  let outages = 0
  return {
    state: Ref.get(ref),
    setState: (next: NodeState) =>
      Ref.modify(ref, (before) => {
        if (before === "ready" && next !== "draining") outages++
        return [undefined, next]
      }),
    trackClient: <A, E, R>(serveConnection: Effect.Effect<A, E, R>) =>
      Effect.acquireUseRelease(
        Effect.sync(() => clientCount++),
        () => serveConnection,
        () => Effect.sync(() => clientCount--)
      ),
    clientCount: () => clientCount,
    outages: () => outages
  }
})
