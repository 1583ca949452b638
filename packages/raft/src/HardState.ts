/** Defines the state that a node persists in addition to its log. */
import type { IncarnationId } from "./IncarnationId.ts"
import type { LogIndex, Term } from "./LogIndex.ts"

/**
 * The state that must survive a restart (Raft figure 2, "persistent state"), and the commit index. The stored
 * `commit` may be lower than the one in memory, but a commit index that arrived with entries is written
 * atomically with those entries.
 *
 * @category models
 */
export interface HardState {
  readonly term: Term
  /** Raft's `votedFor`. Undefined if the node has not voted in `term`. */
  readonly vote: IncarnationId | undefined
  readonly commit: LogIndex
}
