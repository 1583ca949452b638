/** The JSON that the server sends and the page renders. */
import type { CascadeStatus, MigrationStatus } from "@distri/features/upgrades/DataServices"
import type { Diagnosis, StorageStats } from "@distri/features/monitoring/StatusServices"
import type { WorkSummary } from "@distri/features/admin/services/Work"
import type { BuildSummary, SlowQuery } from "@distri/database/protocol/IndexStats"
import type { EngineServers } from "@distri/log/protocol/LogEngine"
import type { CollectionInfo } from "@distri/rpc/wire/UpdateInfo"
import type { PoolStats } from "@distri/rpc/threads/pure/ThreadLoads"
import type { SupervisorStatus } from "./Supervisor.ts"

export type {
  SentMail,
  UserDetails,
  UserSummary
} from "@distri/features/admin/services/UserServices"

export type { Failure } from "@distri/features/monitoring/failures/FailureService"
export type { GatheredFailures } from "@distri/core/operator/gatherFailures"

/** A value after `JSON.stringify` and `JSON.parse`: a date has become its ISO text. */
export type Json<A> = A extends Date ? string : { readonly [Key in keyof A]: Json<A[Key]> }

export type Level = "ok" | "warning" | "critical" | "unknown"

/** The last 100 samples, oldest first. `null` is a missing sample. */
export type Series = ReadonlyArray<number | null>

export interface Verdict {
  readonly level: Level
  readonly summary: string
  /** The cause and the remedy. */
  readonly detail: string
}

/**
 * - `behind`: the replication lag, in log entries.
 * - `running`, `queued`: the current number of requests.
 * - `requests`, `refused`: the requests received and refused per second.
 * - `loopMs`: the 99th percentile of the event loop delay.
 * - `heap`: the fraction of the heap in use.
 */
export type Metric = "behind" | "running" | "queued" | "requests" | "refused" | "loopMs" | "heap"

export interface NodeRow {
  readonly name: string
  readonly address: string
  readonly level: Level
  /** Such as "leader", "draining" or "no answer, 14 s". */
  readonly state: string
  /** The version of Distri in the node's latest reply. Undefined if it has never replied. */
  readonly release: string | undefined
  /** Whether the row stays visible in a collapsed table. False for a replica with no recent problem. */
  readonly isNotable: boolean
  readonly metrics: { readonly [Name in Metric]?: number | undefined }
  /** The metrics that exceed their warning threshold. */
  readonly overLimit: ReadonlyArray<Metric>
  readonly refusalReasons: ReadonlyArray<string>
  readonly history: Readonly<Record<"requests" | "refused" | "loopMs", Series>>
}

export interface ServiceRow {
  readonly name: string
  readonly isBuiltIn: boolean
  /** `service`, `query` or `mutation`. */
  readonly kind: string
  readonly needsUser: boolean
  /** How many different schemas the nodes have for it. */
  readonly versions: number
  /** Completed calls per second, on all nodes together. */
  readonly calls: Series
  /** Calls per second that ended in an error, typed or not. */
  readonly errors: Series
  /** Whether a handler has died or missed its deadline since the previous poll. */
  readonly isFailing: boolean
  /** The errors since the nodes started, by type, the most frequent first. */
  readonly errorTotals: ReadonlyArray<readonly [type: string, count: number]>
  /** Each latency percentile is that of the slowest node. */
  readonly p50Ms: number | undefined
  readonly p99Ms: number | undefined
}

export interface CollectionRow extends CollectionInfo {
  /** When the dashboard last saw its version change. */
  readonly changedAtMs: number | undefined
}

/** The slow queries of one shape, on all of `nodes` together. */
export interface SlowQueryRow extends SlowQuery {
  readonly nodes: ReadonlyArray<string>
}

export interface ThreadPoolRow extends PoolStats {
  readonly node: string
}

/** The cloud's workflows, queues and cron jobs. */
export interface Work {
  /** The latest summary, which is from `atMs`. Undefined if every request for one has failed. */
  readonly summary: Json<WorkSummary> | undefined
  readonly atMs: number
  /** Why the latest request has failed, if it has. */
  readonly error: string | undefined
}

export interface CloudEvent {
  readonly atMs: number
  readonly level: Level
  readonly text: string
}

/** The cloud as of the poll at `atMs`. */
export interface Overview {
  readonly atMs: number
  /** The time of the first poll. */
  readonly sinceMs: number
  /** The name of the cloud. */
  readonly cluster: string | undefined
  readonly verdict: Verdict
  /** One level for each recent poll, oldest first. */
  readonly verdictHistory: ReadonlyArray<Level>
  readonly leader: string | undefined
  readonly term: number | undefined
  /** A voter is present if it has replied in one of the last two polls. */
  readonly voters: { readonly present: number; readonly total: number }
  /** The version of the database on the most up-to-date node. */
  readonly version: number | undefined
  readonly writesPerSecond: number | undefined
  /** Where the log is kept, such as "memory" or "disk" (see `Stats`). */
  readonly durability: string | undefined
  /** Undefined unless the documents are on a server with standbys. */
  readonly servers: EngineServers | undefined
  /** How full the database is, on the node that sees the least room. */
  readonly database: (typeof Diagnosis.successSchema.Type)["database"]
  /** Undefined without continuous backup. */
  readonly archive: typeof StorageStats.successSchema.Type | undefined
  readonly nodes: ReadonlyArray<NodeRow>
  /** Those of the nodes that answered this poll. */
  readonly threadPools: ReadonlyArray<ThreadPoolRow>
  readonly services: ReadonlyArray<ServiceRow>
  readonly collections: ReadonlyArray<CollectionRow>
  /** Running and failed, as the most up-to-date node has them. */
  readonly builds: ReadonlyArray<BuildSummary>
  readonly slowQueries: ReadonlyArray<SlowQueryRow>
  /** Undefined if the cloud has no runners, or the dashboard may not see their work. */
  readonly work: Work | undefined
  /** Newest first. */
  readonly events: ReadonlyArray<CloudEvent>
}

export interface Status extends Overview {
  /** The minimum time between two polls of the cloud. */
  readonly intervalMs: number
  /** The time until the next poll is due. The page waits this long before its next request. */
  readonly nextInMs: number
  /** Whether the page may call services and steer work (the option `allowCalls`). */
  readonly allowsCalls: boolean
  /** Whether it may change documents and accounts, and call as a user (the option `allowEdits`). */
  readonly allowsEdits: boolean
  /** Undefined unless the dashboard has a `Supervisor`, as in `distri dev`. */
  readonly supervisor: SupervisorStatus | undefined
}

/** A change of the document `id`. `cause` is `added`, `updated`, `deleted` or `expired`. */
export interface Change {
  readonly atMs: number
  readonly id: string
  readonly cause: string
  /** The fields that changed, shortened to one line. */
  readonly summary: string
}

/** Who has had the threads of the nodes in the last 30 to 60 s. A *party* is such as `user 17`. */
export interface Usage {
  /** The heaviest first. `share` is the fraction of one thread, and `service` has taken the most of it. */
  readonly parties: ReadonlyArray<{
    readonly party: string
    readonly share: number
    readonly service: string | undefined
    readonly subscriptions: number | undefined
  }>
  /** The nodes that have not said: they are silent, or tell only the operator. */
  readonly unknownNodes: ReadonlyArray<string>
}

/** What the nodes do to the documents in the background. */
export interface Upkeep {
  /** Only those with documents that are known to be outdated or unfit. */
  readonly migrations: ReadonlyArray<MigrationStatus>
  readonly cascades: ReadonlyArray<CascadeStatus>
}
