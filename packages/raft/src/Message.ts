/**
 * Defines the messages between Raft nodes. As in etcd-io/raft, `App` is the Raft paper's AppendEntries,
 * `Snap` is InstallSnapshot, and `Resp` marks a response. `wire/MessageCodec.ts` defines their wire format.
 */
import type { Entry } from "./Entry.ts"
import type { IncarnationId } from "./IncarnationId.ts"
import type { LogIndex, Term } from "./LogIndex.ts"
import type { SnapshotMeta } from "./SnapshotMeta.ts"

/**
 * The fields of every message. `term` is the sender's term, except in the request or grant of a pre-vote (a
 * trial election), where it is the term that the candidate would start.
 */
interface Header {
  readonly from: IncarnationId
  readonly to: IncarnationId
  readonly term: Term
}

/**
 * Replicates entries after (`prevIndex`, `prevTerm`). An empty App carries the commit index, or probes
 * whether the logs match.
 */
export interface App extends Header {
  readonly _tag: "App"
  readonly prevIndex: LogIndex
  readonly prevTerm: Term
  readonly entries: ReadonlyArray<Entry>
  readonly commit: LogIndex
}

/**
 * Without `hint`, the App was accepted and the follower's log matches up to `index`. With `hint`, the App
 * was rejected: `index` is its `prevIndex`, and `hint` is the follower's last entry that can still match,
 * with a term of at most `prevTerm`. The hint is (0, 0) if no such entry is known.
 */
export interface AppResp extends Header {
  readonly _tag: "AppResp"
  readonly index: LogIndex
  readonly hint: undefined | { readonly index: LogIndex; readonly term: Term }
}

/**
 * Shows that the leader is alive. `read` is the sequence number of the newest read that waits for a quorum
 * (see `reading/ReadQueue.ts`), or 0 if there is none. The response repeats it.
 */
export interface Heartbeat extends Header {
  readonly _tag: "Heartbeat"
  /** The leader's commit index, capped at the last index that the follower has acknowledged. */
  readonly commit: LogIndex
  readonly read: number
}

export interface HeartbeatResp extends Header {
  readonly _tag: "HeartbeatResp"
  readonly read: number
}

/**
 * Vote requests and rejections carry the sender's commit index and the term of that entry; granted votes
 * carry (0, 0). This lets a node learn that a membership change in its log is committed while there is no
 * leader. Otherwise it could wait forever for the vote of the only node that knows this.
 */
interface CommitPosition {
  readonly commit: LogIndex
  readonly commitTerm: Term
}

/**
 * Requests a vote or a pre-vote. `transfer` means that the leader asked for this election, so voters
 * consider the request even though the leader is alive.
 */
export interface Vote extends Header, CommitPosition {
  readonly _tag: "Vote" | "PreVote"
  readonly lastIndex: LogIndex
  readonly lastTerm: Term
  readonly transfer: boolean
}

export interface VoteResp extends Header, CommitPosition {
  readonly _tag: "VoteResp" | "PreVoteResp"
  readonly granted: boolean
}

/**
 * Offers a snapshot to a follower whose next entry is compacted. The calling code transfers the bytes. The
 * follower responds with an `AppResp`.
 */
export interface Snap extends Header {
  readonly _tag: "Snap"
  readonly snapshot: SnapshotMeta
}

/** Leader to the target of a leadership transfer: campaign immediately. */
export interface TimeoutNow extends Header {
  readonly _tag: "TimeoutNow"
}

/** Follower to leader: hand the leadership to `transferee`. */
export interface TransferLeader extends Header {
  readonly _tag: "TransferLeader"
  readonly transferee: IncarnationId
}

/**
 * Follower to leader: requests the index that a linearizable read must wait for. The response repeats
 * `token`. A late response may arrive after the follower has restarted in the same term, so tokens must be
 * unique across restarts.
 */
export interface ReadIndex extends Header {
  readonly _tag: "ReadIndex"
  readonly token: number
}

export interface ReadIndexResp extends Header {
  readonly _tag: "ReadIndexResp"
  readonly token: number
  readonly index: LogIndex
}

/**
 * Any message between the nodes of one cloud.
 *
 * @category models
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
