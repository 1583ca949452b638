/**
 * Tracks which log entries are durable, which are being written, and which still have to be written.
 *
 * A batch is one disk write. `take` in `Raft.ts` hands it to the calling code, which confirms it with a
 * `Persisted` event. `breaks` holds deliberate bugs that only tests enable (`internal/breaks.ts`).
 */
import type { Breaks } from "../internal/breaks.ts"
import { invariant } from "../invariant.ts"
import type { LogIndex } from "../LogIndex.ts"
import type { Batch } from "../Output.ts"
import type { SnapshotMeta } from "../SnapshotMeta.ts"

/** What a batch changes in the log on the disk. */
export type LogChange = Pick<Batch, "truncateFrom" | "entries" | "snapshot">

export const noChange: LogChange = { truncateFrom: undefined, entries: [], snapshot: undefined }

/** A batch that `take` has returned and `Persisted` has not yet confirmed. */
export interface BatchInFlight {
  readonly batch: number
  /** The last entry of the current log that the disk holds when this batch is durable. */
  last: LogIndex
  readonly snapshot: SnapshotMeta | undefined
}

/**
 * Tracks which entries of the current log are on the local disk.
 *
 * Comparing index and term would not be enough. An index can hold leader A's entry, then C's, then A's
 * again. If the first write is confirmed while C's entry is being written, index and term match the log,
 * but the disk is about to be overwritten. So a truncation immediately lowers `durable`, and `last` of
 * every batch in flight.
 */
export class Durability {
  /** The last entry that the disk is known to hold. Invariant: durable <= written. */
  durable: LogIndex
  /** The last entry that has been included in a batch. */
  written: LogIndex
  /** The index from which the next batch must delete entries before it appends new ones. */
  truncateFrom: LogIndex | undefined = undefined
  /** A received snapshot that is not in a batch yet. */
  snapshot: SnapshotMeta | undefined = undefined
  /** In batch order. `last` never decreases from one batch to the next. */
  readonly inFlight: Array<BatchInFlight> = []
  private readonly breaks: Breaks

  constructor(lastRestored: LogIndex, breaks: Breaks) {
    this.durable = lastRestored
    this.written = lastRestored
    this.breaks = breaks
  }

  /** Whether a log that ends at `last` has changes that are not in a batch yet. */
  hasUnwritten(last: LogIndex): boolean {
    return last > this.written || this.truncateFrom !== undefined || this.snapshot !== undefined
  }

  /** Records that the entries from `index` on were deleted. */
  truncate(index: LogIndex): void {
    // Entries that were never in a batch are not on the disk.
    if (index > this.written) return
    this.written = index - 1
    this.truncateFrom = index
    this.capDurableAt(index - 1)
  }

  /**
   * Records that `snapshot` replaces the log. Durable entries up to `commit` stay valid, because the
   * snapshot includes them.
   */
  replace(snapshot: SnapshotMeta, commit: LogIndex): void {
    this.written = snapshot.index
    this.truncateFrom = undefined
    this.snapshot = snapshot
    this.capDurableAt(commit)
  }

  /** Records that `batch` writes the remaining entries up to `last`. */
  handOut(batch: number, last: LogIndex): void {
    const latest = this.inFlight.at(-1)
    invariant(latest === undefined || batch > latest.batch, "RA11: batches are numbered in order")
    this.inFlight.push({ batch, last, snapshot: this.snapshot })
    this.written = last
    this.truncateFrom = undefined
    this.snapshot = undefined
  }

  /** `batch` and all before it are durable. Returns the latest snapshot among them. */
  confirm(batch: number): SnapshotMeta | undefined {
    let snapshot: SnapshotMeta | undefined
    for (;;) {
      const pending = this.inFlight.shift()
      invariant(pending !== undefined, "RA11: only a batch that is in flight becomes durable")
      // `last` exceeds `written` only with the test switch `staleStorageAnswer`.
      this.durable = Math.min(pending.last, this.written)
      snapshot = pending.snapshot ?? snapshot
      if (pending.batch === batch) return snapshot
    }
  }

  private capDurableAt(last: LogIndex): void {
    this.durable = Math.min(this.durable, last)
    if (this.breaks.staleStorageAnswer === true) return
    for (const pending of this.inFlight) pending.last = Math.min(pending.last, last)
  }
}
