/** Defines the read-only view of a node's state that `view` in `Raft.ts` returns. */
import type { Entry } from "./Entry.ts"
import type { IncarnationId } from "./IncarnationId.ts"
import type { LogIndex, Term } from "./LogIndex.ts"
import type { Configuration } from "./membership/Configuration.ts"
import type { Role } from "./Output.ts"
import type { SnapshotMeta } from "./SnapshotMeta.ts"

/**
 * The indexes and entries of a log. Except while a received snapshot is being persisted,
 * firstIndex - 1 <= applied <= handedOut <= commit <= lastIndex, and durable <= lastIndex.
 */
export interface LogView {
  /** The first entry that is retained; those before it are compacted. */
  readonly firstIndex: LogIndex
  readonly lastIndex: LogIndex
  readonly lastTerm: Term
  readonly commit: LogIndex
  /** The last committed entry that `Raft.take` has handed to the application, in `Output.commits`. */
  readonly handedOut: LogIndex
  /** The last entry that the application has reported as applied. */
  readonly applied: LogIndex
  /** The last entry that the local disk is known to hold. */
  readonly durable: LogIndex
  /** The latest snapshot that can be sent to a follower. */
  readonly snapshot: SnapshotMeta
  /** Returns undefined if the entry is compacted or does not exist yet. */
  readonly entry: (index: LogIndex) => Entry | undefined
  /** The term of the entry at `index`. Returns undefined outside `firstIndex - 1` to `lastIndex`. */
  readonly term: (index: LogIndex) => Term | undefined
}

/** The leader's replication state for one follower; `progress/Progress.ts` explains the fields. */
export interface ProgressView {
  readonly id: IncarnationId
  readonly match: LogIndex
  readonly next: LogIndex
  readonly state: "probe" | "replicate" | "snapshot"
  readonly isPaused: boolean
  readonly pendingSnapshot: LogIndex
  readonly recentActive: boolean
  readonly isLearner: boolean
  readonly inflights: { readonly count: number; readonly bytes: number; readonly isFull: boolean }
}

/**
 * The state of a node, for status pages and tests. The view is not a copy: read it before the next `step`.
 *
 * @category models
 */
export interface RaftView {
  readonly id: IncarnationId
  readonly role: Role
  readonly term: Term
  readonly vote: IncarnationId | undefined
  readonly leader: IncarnationId | undefined
  readonly log: LogView
  readonly configuration: Configuration
  /** Sorted by id. Up to date only while this node is the leader. */
  readonly progress: ReadonlyArray<ProgressView>
  /** Ticks since the election timer was reset. */
  readonly electionElapsed: number
  /** Ticks since the heartbeat timer was reset. */
  readonly heartbeatElapsed: number
  /** The election timeout in ticks, randomized again on each change of role. */
  readonly randomizedElectionTicks: number
  /** The target of the leadership transfer in progress. */
  readonly transferee: IncarnationId | undefined
  /** No change of membership is proposed until this index is applied. */
  readonly pendingConfIndex: LogIndex
  /** The size of the entries that this leader has appended but not yet applied, as in etcd. */
  readonly uncommittedBytes: number
  /** The number of dropped messages: those addressed to another id, and responses from non-members. */
  readonly dropped: number
}
