/**
 * The disk of a simulated Raft node: a write-ahead log of atomic batches. A crash keeps all synced batches,
 * and a prefix of the unsynced ones whose length `CrashOutcome` determines (SIM4).
 *
 * The `DiskView` interface exposes only synced data.
 */
import type { Entry } from "@distri/raft/Entry"
import type { HardState } from "@distri/raft/HardState"
import type { LogIndex, Term } from "@distri/raft/LogIndex"
import type { Batch } from "@distri/raft/Output"
import type { Restored } from "@distri/raft/Restored"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import type { DiskView } from "./Invariant.ts"
import type { SnapshotData } from "./StateMachine.ts"

/** How much of the unsynced data survives a crash. */
interface CrashOutcome {
  /** The fraction of the unsynced batches that survives, from 0 to 1. */
  readonly keepRatio: number
  /** Whether the batch after those is partly written. Recovery drops it, so only a mutant reads this. */
  readonly isTorn: boolean
}

const snapshotsMax = 20

export class Disk implements DiskView {
  hardState: HardState
  snapshot: SnapshotMeta
  private indexBeforeFirst: LogIndex
  private entries: Array<Entry> = []
  private unsyncedBatches: Array<Batch> = []
  /** The contents of the stored snapshots, by `SnapshotMeta.reference`. */
  private readonly snapshotContents = new Map<string, SnapshotData>()

  /** The log starts empty: `initial.entries` is ignored. */
  constructor(initial: Restored, snapshotData: SnapshotData) {
    this.hardState = initial.hardState
    this.snapshot = initial.snapshot
    this.indexBeforeFirst = initial.snapshot.index
    this.storeSnapshot(initial.snapshot, snapshotData)
  }

  get firstIndex(): LogIndex {
    return this.indexBeforeFirst + 1
  }

  get lastIndex(): LogIndex {
    return this.indexBeforeFirst + this.entries.length
  }

  entry(index: LogIndex): Entry | undefined {
    const position = index - this.indexBeforeFirst - 1
    return position >= 0 && position < this.entries.length ? this.entries[position] : undefined
  }

  term(index: LogIndex): Term | undefined {
    return index === this.snapshot.index ? this.snapshot.term : this.entry(index)?.term
  }

  /** The number of batches that are written and not synced. */
  get unsyncedCount(): number {
    return this.unsyncedBatches.length
  }

  write(batch: Batch): void {
    this.unsyncedBatches.push(batch)
  }

  /** Makes the oldest unsynced batch durable. */
  syncOne(): Batch {
    const batch = this.unsyncedBatches.shift()!
    this.persist(batch)
    return batch
  }

  /** Stores a snapshot durably. Above `snapshotsMax`, evicts the oldest snapshots that are not in use. */
  storeSnapshot(snapshot: SnapshotMeta, contents: SnapshotData): void {
    // Delete first, so that a snapshot that is stored again moves to the end of the eviction order.
    this.snapshotContents.delete(snapshot.reference)
    this.snapshotContents.set(snapshot.reference, contents)
    for (const reference of this.snapshotContents.keys()) {
      if (this.snapshotContents.size <= snapshotsMax) break
      const isUsed =
        reference === this.snapshot.reference ||
        this.unsyncedBatches.some((batch) => batch.snapshot?.reference === reference)
      if (!isUsed) this.snapshotContents.delete(reference)
    }
  }

  readSnapshot(reference: string): SnapshotData | undefined {
    return this.snapshotContents.get(reference)
  }

  /** Replaces the entries before `keepFrom` with a snapshot that this node took. */
  compact(snapshot: SnapshotMeta, keepFrom: LogIndex): void {
    this.snapshot = snapshot
    if (keepFrom <= this.firstIndex) return
    this.entries = this.entries.slice(keepFrom - this.firstIndex)
    this.indexBeforeFirst = keepFrom - 1
  }

  crash({ keepRatio }: CrashOutcome): void {
    // Of n batches, 0 to n can survive. Each of these n + 1 counts gets an equal range of `keepRatio`.
    const survivorCount = Math.floor(keepRatio * (this.unsyncedBatches.length + 1))
    const survivors = this.unsyncedBatches.slice(0, survivorCount)
    this.unsyncedBatches = []
    for (const batch of survivors) this.persist(batch)
  }

  /** The state that a node restores when it starts from this disk. */
  restore(): Restored {
    return { hardState: this.hardState, snapshot: this.snapshot, entries: [...this.entries] }
  }

  private persist(batch: Batch): void {
    this.hardState = batch.hardState
    if (batch.snapshot !== undefined) {
      this.snapshot = batch.snapshot
      this.indexBeforeFirst = batch.snapshot.index
      this.entries = []
    } else if (batch.truncateFrom !== undefined) {
      this.entries.length = batch.truncateFrom - this.firstIndex
    }
    for (const entry of batch.entries) this.entries[entry.index - this.firstIndex] = entry
  }
}
