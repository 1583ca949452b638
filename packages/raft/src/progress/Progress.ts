/**
 * The leader's replication state for one follower: how far the logs match, and what to send next
 * (Raft figure 2, `matchIndex` and `nextIndex`).
 *
 *   probe            -> replicate   the follower accepted an append
 *   replicate        -> probe       the follower rejected an append, or is unreachable
 *   probe, replicate -> snapshot    the next entry is compacted
 *   snapshot         -> probe       the snapshot was sent, has failed, or is no longer needed
 *
 * - `probe`: the point where the logs diverge is unknown, so the leader sends one message at a time.
 * - `replicate`: the leader pipelines messages until the window (`inflights`, the unacknowledged messages)
 *   is full.
 * - `snapshot`: the leader sends no entries until the snapshot has arrived.
 */
import type { IncarnationId } from "../IncarnationId.ts"
import { invariant } from "../invariant.ts"
import type { LogIndex } from "../LogIndex.ts"
import type { ProgressView } from "../RaftView.ts"
import { Inflights } from "./Inflights.ts"

/** The most messages and entry bytes in flight to one follower. `Infinity` means no limit. */
export interface InflightLimits {
  readonly inflightMax: number
  readonly inflightMaxBytes: number
}

export class Progress implements ProgressView {
  readonly id: IncarnationId
  /** The follower's log is known to equal the leader's up to here. */
  match: LogIndex = 0
  /** The next entry to send. Invariant: `match < next`. */
  next: LogIndex
  /** The highest commit index sent. Lowered if the message that carried it may have been lost. */
  sentCommit: LogIndex = 0
  state: "probe" | "replicate" | "snapshot" = "probe"
  /** The index of the snapshot in flight, or 0. */
  pendingSnapshot: LogIndex = 0
  /**
   * The follower has responded since the quorum was last checked. A member added during a term starts as
   * active, or a quorum check could fail before it can respond.
   */
  recentActive = true
  /**
   * A probe is in flight, the window is full, or a snapshot transfer has just ended. A heartbeat response
   * clears the flag, in case the messages were lost.
   */
  isFlowPaused = false
  isLearner: boolean
  readonly inflights: Inflights

  constructor(id: IncarnationId, isLearner: boolean, next: LogIndex, limits: InflightLimits) {
    this.id = id
    this.isLearner = isLearner
    this.next = next
    this.inflights = new Inflights(limits.inflightMax, limits.inflightMaxBytes)
  }

  /** Nothing but heartbeats may be sent. */
  get isPaused(): boolean {
    return this.state === "snapshot" || this.isFlowPaused
  }

  /** Resets for a new term. The first probe assumes that the logs are equal. */
  reset(lastIndex: LogIndex): void {
    this.#become("probe")
    this.match = 0
    this.next = lastIndex + 1
    this.sentCommit = 0
    this.recentActive = false
  }

  /** Probes after `match`, or after `pendingSnapshot` if that is higher, assuming that it has arrived. */
  becomeProbe(): void {
    this.next = Math.max(this.match, this.pendingSnapshot) + 1
    this.#become("probe")
    this.#lowerSentCommit()
  }

  becomeReplicate(): void {
    this.#become("replicate")
    this.next = this.match + 1
  }

  /** Records that the snapshot at `index` is in flight. */
  becomeSnapshot(index: LogIndex): void {
    this.#become("snapshot")
    this.pendingSnapshot = index
    this.next = index + 1
    this.sentCommit = index
  }

  /**
   * Records a sent App (AppendEntries message) with `count` entries from `next` on. An empty App is allowed
   * when the window is full.
   */
  sentEntries(count: number, bytes: number): void {
    invariant(this.state !== "snapshot", "RA15: no entries are sent while a snapshot is on its way")
    if (this.state === "probe") {
      if (count > 0) this.isFlowPaused = true
      return
    }
    if (count > 0) {
      this.next += count
      this.inflights.add(this.next - 1, bytes)
    }
    this.isFlowPaused = this.inflights.isFull
  }

  /** Whether sending `commit` could advance the follower's commit index beyond what was already sent. */
  canBumpCommit(commit: LogIndex): boolean {
    return commit > this.sentCommit && this.sentCommit < this.next - 1
  }

  /** Records that the follower accepted entries up to `index`. Returns false if that was already known. */
  maybeUpdate(index: LogIndex): boolean {
    if (index <= this.match) return false
    this.match = index
    this.next = Math.max(this.next, index + 1)
    this.isFlowPaused = false
    return true
  }

  /**
   * Lowers `next` after the follower rejected the App whose `prevIndex` was `rejectedIndex`. The logs may
   * match up to `hint`. Returns false if the rejection is stale. If it returns true in state `replicate`, the
   * caller must call `becomeProbe`.
   */
  maybeDecrease(rejectedIndex: LogIndex, hint: LogIndex): boolean {
    if (this.state === "replicate") {
      if (rejectedIndex <= this.match) return false
      this.next = this.match + 1
      this.#lowerSentCommit()
      return true
    }
    // Only one probe is in flight, so a rejection of any other index is stale.
    if (rejectedIndex !== this.next - 1) return false
    this.next = Math.max(Math.min(rejectedIndex, hint + 1), this.match + 1)
    this.#lowerSentCommit()
    this.isFlowPaused = false
    return true
  }

  #become(state: Progress["state"]): void {
    this.state = state
    this.isFlowPaused = false
    this.pendingSnapshot = 0
    this.inflights.reset()
  }

  #lowerSentCommit(): void {
    this.sentCommit = Math.min(this.sentCommit, this.next - 1)
  }
}
