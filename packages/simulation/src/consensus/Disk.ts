/**
 * The disk of a simulated Raft node: a write-ahead log of atomic batches. A crash keeps all synced batches, a
 * prefix of the unsynced ones whose length `CrashOutcome` determines (SIM4), and possibly part of the next
 * batch. Each batch records its length, so recovery detects and drops a torn (partly written) batch.
 *
 * The `DiskView` interface exposes only synced data.
 */
import type { Entry } from "@distri/raft/Entry"
import type { HardState } from "@distri/raft/HardState"
import type { LogIndex, Term } from "@distri/raft/LogIndex"
import type { Batch } from "@distri/raft/Output"
import type { Restored } from "@distri/raft/Restored"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import type { ShellBreaks } from "./Breaks.ts"
import type { DiskView } from "./Invariant.ts"
import type { StateMachineImage } from "./StateMachine.ts"

/** How much of the unsynced data survives a crash. */
interface CrashOutcome {
  readonly keepRatio: number
  readonly isTorn: boolean
}

/** A batch as found after a crash. It is complete if it has `length` entries and an end marker. */
interface SurvivingBatch {
  readonly batch: Batch
  readonly length: number
  readonly hasEnd: boolean
}

const snapshotsKept = 20

export class Disk implements DiskView {
  hardState: HardState
  snapshot: SnapshotMeta
  private indexBeforeFirst: LogIndex
  private entries: Array<Entry> = []
  private unsynced: Array<Batch> = []
  /** The contents of the stored snapshots, by `SnapshotMeta.reference`. */
  private readonly images = new Map<string, StateMachineImage>()
  /** The deliberate bugs that are switched on. */
  private readonly breaks: ShellBreaks

  constructor(restored: Restored, image: StateMachineImage, breaks: ShellBreaks) {
    this.hardState = restored.hardState
    this.snapshot = restored.snapshot
    this.indexBeforeFirst = restored.snapshot.index
    this.breaks = breaks
    this.store(restored.snapshot, image)
  }

  get firstIndex(): LogIndex {
    return this.indexBeforeFirst + 1
  }

  get lastIndex(): LogIndex {
    return this.indexBeforeFirst + this.entries.length
  }

  entry(index: LogIndex): Entry | undefined {
    const at = index - this.indexBeforeFirst - 1
    return at >= 0 && at < this.entries.length ? this.entries[at] : undefined
  }

  term(index: LogIndex): Term | undefined {
    return index === this.snapshot.index ? this.snapshot.term : this.entry(index)?.term
  }

  /** The number of batches that are written and not synced. */
  get unsyncedCount(): number {
    return this.unsynced.length
  }

  write(batch: Batch): void {
    this.unsynced.push(batch)
  }

  /** Makes the oldest unsynced batch durable. */
  syncOne(): Batch {
    const batch = this.unsynced.shift()!
    this.persist(batch)
    return batch
  }

  /** Stores a snapshot durably. Above `snapshotsKept`, evicts the oldest snapshots that are not in use. */
  store(snapshot: SnapshotMeta, image: StateMachineImage): void {
    // Delete first, so that a snapshot that is stored again moves to the end of the eviction order.
    this.images.delete(snapshot.reference)
    this.images.set(snapshot.reference, image)
    for (const reference of this.images.keys()) {
      if (this.images.size <= snapshotsKept) break
      const isUsed =
        reference === this.snapshot.reference ||
        this.unsynced.some((batch) => batch.snapshot?.reference === reference)
      if (!isUsed) this.images.delete(reference)
    }
  }

  image(reference: string): StateMachineImage | undefined {
    return this.images.get(reference)
  }

  /** Replaces the entries before `keepFrom` with a snapshot that this node took. */
  compact(snapshot: SnapshotMeta, keepFrom: LogIndex): void {
    this.snapshot = snapshot
    if (keepFrom <= this.firstIndex) return
    this.entries = this.entries.slice(keepFrom - this.firstIndex)
    this.indexBeforeFirst = keepFrom - 1
  }

  crash({ keepRatio, isTorn }: CrashOutcome): void {
    const kept = Math.floor(keepRatio * (this.unsynced.length + 1))
    const written: Array<SurvivingBatch> = []
    for (const [at, batch] of this.unsynced.entries()) {
      const { length } = batch.entries
      if (at < kept) written.push({ batch, length, hasEnd: true })
      else if (at === kept && isTorn) {
        const entries = batch.entries.slice(0, length >> 1)
        written.push({ batch: { ...batch, entries }, length, hasEnd: false })
      }
    }
    this.unsynced = []
    this.recover(written)
  }

  /** The state that a node restores when it starts from this disk. */
  restored(): Restored {
    const { hardState, snapshot, entries, breaks } = this
    return {
      hardState:
        breaks.forgetVoteOnRestart === true ? { ...hardState, vote: undefined } : hardState,
      snapshot,
      entries: [...entries]
    }
  }

  /** Recovers the unsynced batches that survived a crash, up to the first incomplete one. */
  private recover(written: ReadonlyArray<SurvivingBatch>): void {
    for (const { batch, length, hasEnd } of written) {
      const isWhole = hasEnd && batch.entries.length === length
      if (!isWhole && this.breaks.acceptTornBatch !== true) return
      this.persist(batch)
    }
  }

  private persist(batch: Batch): void {
    this.hardState = batch.hardState
    if (batch.snapshot !== undefined) {
      this.snapshot = batch.snapshot
      this.indexBeforeFirst = batch.snapshot.index
      this.entries = []
    } else if (batch.truncateFrom !== undefined && this.breaks.losesTruncation !== true) {
      this.entries.length = batch.truncateFrom - this.firstIndex
    }
    for (const entry of batch.entries) this.entries[entry.index - this.firstIndex] = entry
  }
}
