/** Implements the in-memory Raft log: append, commit, compact and restore from a snapshot. */
import type { Entry } from "../Entry.ts"
import { invariant } from "../invariant.ts"
import type { LogIndex, LogTime, Term } from "../LogIndex.ts"
import type { LogView } from "../RaftView.ts"
import type { SnapshotMeta } from "../SnapshotMeta.ts"
import { Durability, type LogChange, noChange } from "./Durability.ts"
import { noEntries, EntryBuffer } from "./EntryBuffer.ts"

/**
 * The log of one node, and how far it is committed, handed out (returned by `takeCommittedEntries`, to be
 * applied), applied and durable.
 *
 * A follower truncates its log where it conflicts with the leader's, never at or below `commit`. A snapshot
 * from the leader replaces the whole log. Until that snapshot is durable, no entries are handed out, and
 * `handedOut` and `applied` stay below `firstIndex`.
 *
 * **Gotcha.** A truncation can lower `durable`. `commit`, `handedOut` and `applied` only increase (RA7).
 */
export class Log extends EntryBuffer implements LogView {
  readonly durability: Durability
  /** The latest snapshot: loaded from disk, taken by this node, or received from the leader. */
  snapshot: SnapshotMeta
  commit: LogIndex
  handedOut: LogIndex
  applied: LogIndex
  /** A received snapshot that is not durable yet. */
  pendingSnapshot: SnapshotMeta | undefined = undefined
  /** The index of the latest received snapshot that is durable. */
  installedSnapshotIndex: LogIndex = 0

  /** Builds the log from the contents of the disk. The entries after the snapshot will be applied again. */
  constructor(stored: {
    readonly snapshot: SnapshotMeta
    readonly entries: ReadonlyArray<Entry>
    readonly commit: LogIndex
  }) {
    const { snapshot, entries } = stored
    const first = entries[0]
    // If the entries overlap the snapshot, the first entry only supplies the index and term that precede
    // `firstIndex`.
    const overlaps = first !== undefined && first.index <= snapshot.index
    super(overlaps ? first.index : snapshot.index, overlaps ? first.term : snapshot.term)
    const skipCount = overlaps ? 1 : 0
    this.push(entries, skipCount)
    invariant(this.matches(snapshot.index, snapshot.term), "RA3: the snapshot matches the log")
    this.snapshot = snapshot
    this.commit = Math.max(stored.commit, snapshot.index)
    invariant(this.commit <= this.lastIndex, "RA7: commit <= last")
    this.handedOut = snapshot.index
    this.applied = snapshot.index
    this.durability = new Durability(this.lastIndex)
  }

  /** The time of the last entry, or of the snapshot. */
  get lastTime(): LogTime {
    return this.entry(this.lastIndex)?.time ?? this.snapshot.time
  }

  get durable(): LogIndex {
    return this.durability.durableIndex
  }

  get hasPendingSnapshot(): boolean {
    return this.pendingSnapshot !== undefined
  }

  /** Whether any change is not in a batch yet. A batch is one disk write (`Output.ts`). */
  get hasUnpersisted(): boolean {
    return this.durability.hasUnsubmitted(this.lastIndex)
  }

  /** Appends a leader's own entries. A leader never overwrites entries (RA2). */
  append(entries: ReadonlyArray<Entry>): void {
    this.push(entries, 0)
  }

  /**
   * Appends the leader's entries after (prevIndex, prevTerm), and returns the index of the last one.
   * Returns undefined if this log has no entry with that index and term (Raft figure 2, AppendEntries 2-4).
   *
   * Only a conflict truncates the log: a late message with fewer entries must not delete newer entries.
   */
  maybeAppend(
    prevIndex: LogIndex,
    prevTerm: Term,
    entries: ReadonlyArray<Entry>
  ): LogIndex | undefined {
    if (!this.matches(prevIndex, prevTerm)) return undefined
    const lastNewIndex = prevIndex + entries.length
    let matchCount = 0
    while (
      matchCount < entries.length &&
      this.matches(prevIndex + 1 + matchCount, entries[matchCount]!.term)
    ) {
      matchCount++
    }
    if (matchCount === entries.length) return lastNewIndex
    const firstNewIndex = prevIndex + 1 + matchCount
    invariant(firstNewIndex > this.commit, "RA4: a committed entry is never replaced")
    if (firstNewIndex <= this.lastIndex) {
      this.truncateFrom(firstNewIndex)
      this.durability.truncate(firstNewIndex)
    }
    this.push(entries, matchCount)
    return lastNewIndex
  }

  /** Commits up to `index`. Does nothing if `index` is already committed. */
  commitTo(index: LogIndex): void {
    if (index <= this.commit) return
    invariant(index <= this.lastIndex, "RA7: commit <= last")
    this.commit = index
  }

  /**
   * Commits up to `index` if the entry there has `term` (RA6, Raft §5.4.2). Returns whether `commit`
   * advanced.
   */
  maybeCommit(index: LogIndex, term: Term): boolean {
    if (index <= this.commit || !this.matches(index, term)) return false
    this.commit = index
    return true
  }

  /** Whether there are entries to hand out. With `beforePersist`, they need not be durable yet. */
  hasCommittedEntries(beforePersist: boolean): boolean {
    return this.lastIndexToHandOut(beforePersist) > this.handedOut
  }

  /** The next entries to apply. Each is returned once. With `beforePersist`, they need not be durable yet. */
  takeCommittedEntries(beforePersist: boolean): ReadonlyArray<Entry> {
    const upTo = this.lastIndexToHandOut(beforePersist)
    if (upTo <= this.handedOut) return noEntries
    const entries = this.range(this.handedOut + 1, upTo)
    this.handedOut = upTo
    return entries
  }

  appliedTo(index: LogIndex): void {
    // The calling code may report entries as applied after a received snapshot has replaced them.
    if (index <= this.installedSnapshotIndex) return
    invariant(index >= this.applied, "RA7: applied never goes back")
    invariant(index <= this.handedOut, "RA7: applied <= handedOut")
    this.applied = index
  }

  /** Whether a change of membership is committed and not applied (RA16). */
  hasUnappliedConfChange(): boolean {
    return this.hasConfChange(this.applied + 1, this.commit)
  }

  /** Records a snapshot that the calling code has taken, and drops the entries before `keepFrom`. */
  compact(snapshot: SnapshotMeta, keepFrom: LogIndex): void {
    // If a newer snapshot has arrived from the leader in the meantime, this one is obsolete.
    if (snapshot.index < this.snapshot.index) return
    invariant(snapshot.index <= this.applied, "RA14: a snapshot covers only applied entries")
    invariant(this.matches(snapshot.index, snapshot.term), "RA14: the snapshot matches the log")
    invariant(keepFrom <= snapshot.index + 1, "RA7: first <= commit + 1")
    this.snapshot = snapshot
    if (keepFrom > this.firstIndex) this.dropBefore(keepFrom)
  }

  /** Replaces the log with a received snapshot, whose index must be above `commit`. */
  restore(snapshot: SnapshotMeta): void {
    invariant(snapshot.index > this.commit, "RA7: commit never goes back")
    this.durability.replace(snapshot, this.commit)
    this.clear(snapshot.index, snapshot.term)
    this.snapshot = snapshot
    this.pendingSnapshot = snapshot
    this.commit = snapshot.index
  }

  /** The changes that are not in a batch yet. */
  unpersisted(): LogChange | undefined {
    if (!this.hasUnpersisted) return undefined
    const { snapshot, truncateFrom, submittedIndex } = this.durability
    return { truncateFrom, entries: this.range(submittedIndex + 1, this.lastIndex), snapshot }
  }

  /** Puts the changes of `unpersisted` in this batch and returns them. An empty batch is recorded too. */
  submitBatch(batchNumber: number): LogChange {
    const change = this.unpersisted() ?? noChange
    this.durability.submitBatch(batchNumber, this.lastIndex)
    return change
  }

  /**
   * Records that this batch and all earlier batches are durable. If they include a snapshot, marks the
   * snapshot as applied and returns it.
   */
  onPersisted(batchNumber: number): SnapshotMeta | undefined {
    const snapshot = this.durability.confirm(batchNumber)
    if (snapshot === undefined) return undefined
    if (snapshot === this.pendingSnapshot) this.pendingSnapshot = undefined
    this.installedSnapshotIndex = snapshot.index
    this.applied = snapshot.index
    this.handedOut = snapshot.index
    return snapshot
  }

  private lastIndexToHandOut(beforePersist: boolean): LogIndex {
    if (this.pendingSnapshot !== undefined) return this.handedOut
    return beforePersist ? this.commit : Math.min(this.commit, this.durable)
  }
}
