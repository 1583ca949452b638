/**
 * Defines the messages between Raft nodes. As in etcd-io/raft, `App` is the paper's AppendEntries, `Snap`
 * is InstallSnapshot, and `Resp` marks a response.
 */
import type { Entry } from "./Entry.ts"
import type { IncarnationId } from "./IncarnationId.ts"
import type { LogIndex, Term } from "./LogIndex.ts"
import type { SnapshotMeta } from "./SnapshotMeta.ts"

/**
 * The fields of every message. `term` is the sender's term, except in a pre-vote request or grant, where it
 * is the term that the candidate would start.
 */
interface Envelope {
  readonly from: IncarnationId
  readonly to: IncarnationId
  readonly term: Term
}

/**
 * Replicates entries after (`prevIndex`, `prevTerm`). An empty App carries the commit index, or probes
 * whether the logs match.
 */
export interface App extends Envelope {
  readonly _tag: "App"
  readonly prevIndex: LogIndex
  readonly prevTerm: Term
  readonly entries: ReadonlyArray<Entry>
  readonly commit: LogIndex
}

/**
 * Without `hint`, the App was accepted and the follower's log matches up to `index`. With `hint`, the App
 * was rejected: `index` is its `prevIndex`, and `hint` is the last entry that can still match, with a term
 * of at most `prevTerm`. The hint is (0, 0) if no such entry is known.
 */
export interface AppResp extends Envelope {
  readonly _tag: "AppResp"
  readonly index: LogIndex
  readonly hint: undefined | { readonly index: LogIndex; readonly term: Term }
}

/**
 * Shows that the leader is alive. `read` is the position of the last unconfirmed read (see `ReadQueue`), or
 * 0 if there is none.
 */
export interface Heartbeat extends Envelope {
  readonly _tag: "Heartbeat"
  readonly commit: LogIndex
  readonly read: number
}

export interface HeartbeatResp extends Envelope {
  readonly _tag: "HeartbeatResp"
  readonly read: number
}

/**
 * Vote requests and rejections carry the sender's commit index and its term; grants carry (0, 0). Otherwise
 * nodes that have a membership change in their log could wait forever for the vote of the only node that
 * knows the change is committed.
 */
interface Committed {
  readonly commit: LogIndex
  readonly commitTerm: Term
}

/**
 * Requests a vote or a pre-vote. `transfer` means that the leader asked for this election, so voters do not
 * ignore the request because the leader is alive.
 */
export interface Vote extends Envelope, Committed {
  readonly _tag: "Vote" | "PreVote"
  readonly lastIndex: LogIndex
  readonly lastTerm: Term
  readonly transfer: boolean
}

export interface VoteResp extends Envelope, Committed {
  readonly _tag: "VoteResp" | "PreVoteResp"
  readonly granted: boolean
}

/** Offers a snapshot to a follower whose next entry is compacted. The shell transfers the bytes. */
export interface Snap extends Envelope {
  readonly _tag: "Snap"
  readonly snapshot: SnapshotMeta
}

/** Leader to the target of a leadership transfer: campaign immediately. */
export interface TimeoutNow extends Envelope {
  readonly _tag: "TimeoutNow"
}

/** Follower to leader: hand the leadership to `transferee`. */
export interface TransferLeader extends Envelope {
  readonly _tag: "TransferLeader"
  readonly transferee: IncarnationId
}

/**
 * Follower to leader: requests a read index. The response repeats `token`. A late response may arrive after
 * the follower has restarted in the same term, so tokens must be unique across restarts.
 */
export interface ReadIndex extends Envelope {
  readonly _tag: "ReadIndex"
  readonly token: number
}

export interface ReadIndexResp extends Envelope {
  readonly _tag: "ReadIndexResp"
  readonly token: number
  readonly index: LogIndex
}

/**
 * Any message between the nodes of one cloud.
 *
 * @category models
 * @since 0.1.0
 */
export type Message =
  | App
  | AppResp
  | Heartbeat
  | HeartbeatResp
  | Vote
  | VoteResp
  | Snap
  | TimeoutNow
  | TransferLeader
  | ReadIndex
  | ReadIndexResp
