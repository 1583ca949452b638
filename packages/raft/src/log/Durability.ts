/**
 * Tracks which log entries are durable, which are being written, and which still have to be written.
 *
 * A batch is one disk write. `take` in `Raft.ts` hands it to the calling code, which confirms it with a
 * `Persisted` event.
 */
import { invariant } from "../invariant.ts"
import type { LogIndex } from "../LogIndex.ts"
import type { Batch } from "../Output.ts"
import type { SnapshotMeta } from "../SnapshotMeta.ts"

/** What a batch changes in the log on the disk. */
export type LogChange = Pick<Batch, "truncateFrom" | "entries" | "snapshot">

export const noChange: LogChange = { truncateFrom: undefined, entries: [], snapshot: undefined }

/** A batch that `take` has returned and `Persisted` has not yet confirmed. */
export interface BatchInFlight {
  /** The sequence number of the batch. */
  readonly batch: number
  /** The last entry of the current log that the disk holds when this batch is durable. */
  lastIndex: LogIndex
  readonly snapshot: SnapshotMeta | undefined
}

/**
 * A confirmation identifies its write by batch number. A truncation immediately lowers both `durableIndex`
 * and the `lastIndex` of every batch in flight.
 *
 * Confirming by index and term would have an ABA problem. An index can hold leader A's entry, then B's, then
 * A's again. If the first write is confirmed while B's entry is being written, index and term match the log,
 * but the disk is about to be overwritten.
 */
export class Durability {
  /** The last entry that the disk is known to hold. Invariant: durableIndex <= submittedIndex. */
  durableIndex: LogIndex
  /** The last entry that has been included in a batch. */
  submittedIndex: LogIndex
  /** The index from which the next batch must delete entries before it appends new ones. */
  truncateFrom: LogIndex | undefined = undefined
  /** A received snapshot that is not in a batch yet. */
  snapshot: SnapshotMeta | undefined = undefined
  /** In batch order. `lastIndex` never decreases from one batch to the next. */
  readonly inFlight: Array<BatchInFlight> = []

  constructor(lastIndexOnDisk: LogIndex) {
    this.durableIndex = lastIndexOnDisk
    this.submittedIndex = lastIndexOnDisk
  }

  /** Whether a log that ends at `lastIndex` has changes that are not in a batch yet. */
  hasUnsubmitted(lastIndex: LogIndex): boolean {
    return (
      lastIndex > this.submittedIndex ||
      this.truncateFrom !== undefined ||
      this.snapshot !== undefined
    )
  }

  /** Records that the entries from `index` on were deleted. */
  truncate(index: LogIndex): void {
    // Entries that were never in a batch are not on the disk.
    if (index > this.submittedIndex) return
    this.submittedIndex = index - 1
    this.truncateFrom = index
    this.capDurableAt(index - 1)
  }

  /**
   * Records that `snapshot` replaces the log. Durable entries up to `commit` stay valid, because the
   * snapshot includes them.
   */
  replace(snapshot: SnapshotMeta, commit: LogIndex): void {
    this.submittedIndex = snapshot.index
    this.truncateFrom = undefined
    this.snapshot = snapshot
    this.capDurableAt(commit)
  }

  /** Records that `batch` writes the remaining entries up to `lastIndex`. */
  submitBatch(batch: number, lastIndex: LogIndex): void {
    const latest = this.inFlight.at(-1)
    invariant(latest === undefined || batch > latest.batch, "RA11: batches are numbered in order")
    this.inFlight.push({ batch, lastIndex, snapshot: this.snapshot })
    this.submittedIndex = lastIndex
    this.truncateFrom = undefined
    this.snapshot = undefined
  }

  /** Records that `batch` and all before it are durable. Returns the latest snapshot among them. */
  confirm(batch: number): SnapshotMeta | undefined {
    let snapshot: SnapshotMeta | undefined
    for (;;) {
      const oldest = this.inFlight.shift()
      invariant(oldest !== undefined, "RA11: only a batch that is in flight becomes durable")
      this.durableIndex = oldest.lastIndex
      snapshot = oldest.snapshot ?? snapshot
      if (oldest.batch === batch) return snapshot
    }
  }

  private capDurableAt(lastIndex: LogIndex): void {
    this.durableIndex = Math.min(this.durableIndex, lastIndex)
    for (const batch of this.inFlight) batch.lastIndex = Math.min(batch.lastIndex, lastIndex)
  }
}
