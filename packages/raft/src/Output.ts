/** Defines the result of `take` in `Raft.ts`: the work for its caller, which does all I/O. */
import type { Entry } from "./Entry.ts"
import type { HardState } from "./HardState.ts"
import type { IncarnationId } from "./IncarnationId.ts"
import type { LogIndex, Term } from "./LogIndex.ts"
import type { Message } from "./Message.ts"
import type { SnapshotMeta } from "./SnapshotMeta.ts"

/**
 * The role of a node (Raft figure 4). A pre-candidate checks whether it would win before it starts a new
 * term.
 *
 * @category models
 */
export type Role = "follower" | "preCandidate" | "candidate" | "leader"

/**
 * One atomic write: the batch is durable as a whole or not at all. Batches are written in order; several
 * may be merged into one write.
 *
 * If `snapshot` is set, it replaces the whole log. Otherwise the entries from `truncateFrom` on are
 * deleted. Then `entries` are appended. The messages in `afterPersist` may be sent only when this batch and
 * all earlier ones are durable.
 *
 * @category models
 */
export interface Batch {
  /** The sequence number, which begins at 1 each time the process starts. */
  readonly batch: number
  /** The term, vote and commit index. Always written with the entries (RA16). */
  readonly hardState: HardState
  readonly truncateFrom: LogIndex | undefined
  readonly entries: ReadonlyArray<Entry>
  readonly snapshot: SnapshotMeta | undefined
  /**
   * True if entries, term, vote or snapshot changed. If false, a crash may lose the batch's commit index, and
   * the batch counts as durable as soon as all earlier batches are.
   */
  readonly mustSync: boolean
  readonly afterPersist: ReadonlyArray<Message>
}

/**
 * Why a proposal or a read was rejected. Nothing was stored.
 *
 * - `Overloaded`: the leader has too many uncommitted bytes, or too many waiting reads.
 * - `Transferring`: a leadership transfer is in progress.
 * - `ConfChangePending`: an earlier membership change may not be applied yet (RA10).
 * - `InvalidChange`: the membership change cannot be applied to the current configuration.
 */
export type RefusalReason =
  | "NotLeader"
  | "Overloaded"
  | "Transferring"
  | "ConfChangePending"
  | "InvalidChange"

/**
 * The work that the events since the last `take` have produced (`Ready` in etcd's Raft). A `token` is the
 * number that the caller gave a proposal or read in its event.
 *
 * - `messages`: may be sent at once.
 * - `persist`: the batch to write to disk.
 * - `commits`: entries to apply in order. Each is returned only once between restarts.
 * - `proposed`: the indexes given to a proposal. The proposal took effect if the entry at `last` commits
 *   with `term`.
 * - `reads`: may be served when the application has applied `index`.
 * - `refused`: the rejected proposals and reads, with the leader if it is known.
 * - `status`: set only if the role, leader or term has changed.
 *
 * @category models
 */
export interface Output {
  readonly messages: ReadonlyArray<Message>
  readonly persist: Batch | undefined
  readonly commits: ReadonlyArray<Entry>
  readonly proposed: ReadonlyArray<{
    readonly token: number
    readonly first: LogIndex
    readonly last: LogIndex
    readonly term: Term
  }>
  readonly reads: ReadonlyArray<{ readonly token: number; readonly index: LogIndex }>
  readonly refused: ReadonlyArray<{
    readonly token: number
    readonly leader: IncarnationId | undefined
    readonly reason: RefusalReason
  }>
  readonly status:
    | undefined
    | { readonly role: Role; readonly leader: IncarnationId | undefined; readonly term: Term }
}
