/** Tracks one node from poll to poll: its rates, its history, and whether it is healthy. */
import type {
  DashboardStats,
  Diagnosis,
  ReplicaStats,
  StorageStats
} from "@distri/features/monitoring/StatusServices"
import type { ServiceKind } from "@distri/core/cloud/ServiceKinds"
import * as Stats from "@distri/features/monitoring/Stats"
import type { IndexStats } from "@distri/database/protocol/IndexStats"
import type { MissingIndex } from "@distri/database/protocol/MissingIndexes"
import type { EngineServers } from "@distri/log/protocol/LogEngine"
import type { UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import type { PoolStats } from "@distri/rpc/threads/pure/ThreadLoads"
import { duration } from "../page/format.ts"
import { append } from "../page/series.ts"
import type { Level, Metric, NodeRow } from "../protocol/api.ts"

type Extras = typeof DashboardStats.successSchema.Type & typeof IndexStats.successSchema.Type
export type ErrorCount = Extras["errors"][number]

export interface Reply extends Stats.Detailed, Extras {
  readonly servers: EngineServers | null
  readonly replica: typeof ReplicaStats.successSchema.Type
  readonly storage?: typeof StorageStats.successSchema.Type | undefined
  readonly diagnosis?: Pick<typeof Diagnosis.successSchema.Type, "database"> | undefined
  readonly missingIndexes: ReadonlyArray<MissingIndex>
  readonly threadPools?: ReadonlyArray<PoolStats> | undefined
  readonly kinds: ReadonlyArray<ServiceKind>
}

export interface Sample {
  readonly info: Pick<UpdateInfo, "address" | "node" | "services">
  /** Undefined if the node did not answer this poll. */
  readonly reply: Reply | undefined
}

export interface TrackedNode extends Sample {
  readonly row: NodeRow
  /** The latest reply, which may be from an earlier poll. */
  readonly lastReply: Reply | undefined
  /** The time of `lastReply`, or of the first poll if the node has never replied. */
  readonly repliedAtMs: number
  /** Polls in a row without a reply. */
  readonly missed: number
  /** When the node's health level was last other than `ok`, or -Infinity. */
  readonly unhealthyAtMs: number
  /** When the node was last seen refusing requests, or -Infinity. */
  readonly refusedAtMs: number
  /** A counter's growth per second since the previous reply. Undefined without `reply` or after a restart. */
  readonly rate: (counter: (reply: Reply) => number) => number | undefined
}

/** Whether the node has never replied, or has missed at least two polls in a row. */
export const isSilent = ({ lastReply, missed }: TrackedNode) =>
  missed > 1 || lastReply === undefined

/** The warning thresholds. `Metric` in `api.ts` gives the units. */
export const limits: ReadonlyArray<{
  readonly metric: Metric
  readonly max: number
  readonly symptom: string
}> = [
  { metric: "refused", max: 0, symptom: "it is rejecting requests" },
  { metric: "behind", max: 500, symptom: "its replication lag is high" },
  { metric: "loopMs", max: 100, symptom: "its event loop is slow" },
  { metric: "heap", max: 0.85, symptom: "its heap is nearly full" }
]

/** A collapsed table of nodes hides a replica once it has been healthy for this long. */
const notableForMs = 30_000

/**
 * Updates a node with its sample from the poll at `atMs`. `newestVersion` is the highest database version
 * that any node reported.
 */
export const track = (
  before: TrackedNode | undefined,
  { info, reply }: Sample,
  atMs: number,
  newestVersion: number
): TrackedNode => {
  const stats = reply?.stats
  const previousReply = before?.lastReply
  const lastReply = reply ?? previousReply
  const rate = rateBetween(previousReply, reply)
  const metrics = {
    behind: stats && newestVersion - stats.version,
    running: stats?.running,
    queued: stats?.queued,
    requests: rate(({ stats }) => stats.received),
    refused: rate(({ stats }) => stats.received - stats.accepted),
    loopMs: stats?.load.eventLoopP99Ms,
    heap: stats?.load.heapRatio
  }
  const overLimit = limits
    .filter(({ max, metric }) => (metrics[metric] ?? 0) > max)
    .map(({ metric }) => metric)
  const level = levelOf(stats, overLimit)
  const repliedAtMs = reply || !before ? atMs : before.repliedAtMs
  const unhealthyAtMs = level === "ok" ? (before?.unhealthyAtMs ?? -Infinity) : atMs
  return {
    info,
    reply,
    lastReply,
    repliedAtMs,
    missed: reply ? 0 : (before?.missed ?? 0) + 1,
    unhealthyAtMs,
    refusedAtMs: metrics.refused ? atMs : (before?.refusedAtMs ?? -Infinity),
    rate,
    row: {
      name: info.node,
      address: info.address,
      level,
      state: stats ? stateOf(stats) : noAnswerText(lastReply, atMs - repliedAtMs),
      release: lastReply?.stats.release,
      isNotable: stats?.role !== "replica" || atMs - unhealthyAtMs < notableForMs,
      metrics,
      overLimit,
      // A rate needs both replies, so they exist if `refused` is set.
      refusalReasons: metrics.refused ? refusalReasons(previousReply!, reply!) : [],
      history: {
        requests: append(before?.row.history.requests, metrics.requests),
        refused: append(before?.row.history.refused, metrics.refused),
        loopMs: append(before?.row.history.loopMs, metrics.loopMs)
      }
    }
  }
}

const rateBetween =
  (before: Reply | undefined, now: Reply | undefined): TrackedNode["rate"] =>
  (counter) =>
    before &&
    now &&
    Stats.rate([before.stats], now.stats, (stats) => counter(stats === now.stats ? now : before))

const levelOf = (stats: Stats.Stats | undefined, overLimit: ReadonlyArray<Metric>): Level => {
  if (stats === undefined) return "unknown"
  if (stats.state === "failed") return "critical"
  return stats.state === "ready" && stats.leader !== undefined && overLimit.length === 0
    ? "ok"
    : "warning"
}

const stateOf = ({ digest, leader, role, state }: Stats.Stats) => {
  if (digest === Stats.damagedDigest) return "repairing its replica"
  if (state !== "ready") return state === "catchingUp" ? "catching up" : state
  return leader === undefined ? "has no leader" : role
}

const noAnswerText = (lastReply: Reply | undefined, silentForMs: number) =>
  lastReply ? `no answer, ${duration(silentForMs)}` : "no answer"

type Counters = Readonly<Record<string, number>>

const increasedCounters = (before: Counters, now: Counters) =>
  Object.keys(now).filter((name) => now[name]! > (before[name] ?? 0))

const refusalReasons = (before: Reply, now: Reply) => {
  const overloadCauses = increasedCounters(before.overloaded, now.overloaded).join(", ")
  return increasedCounters(before.stats.refused, now.stats.refused).map((reason) =>
    reason === "Overloaded" && overloadCauses ? `${reason} (${overloadCauses})` : reason
  )
}
