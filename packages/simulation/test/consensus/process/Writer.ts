/**
 * Persists the batches (Raft's atomic disk writes) of a simulated node with group commit: batches that arrive
 * during a sync wait for the next sync. After its sync, a batch is confirmed: its `afterPersist` messages are
 * sent (RA11), and Raft gets the event `Persisted`. If all earlier batches are confirmed, a batch without
 * `mustSync` is confirmed at once, and stays unsynced until a later batch starts a sync.
 */
import type { Batch } from "@distri/raft/Output"
import type { Process } from "../Process.ts"

export class Writer {
  private isSyncing = false
  /** The sequence numbers (`Batch.batch`) of the last written batch and of the last confirmed batch. */
  private lastWrittenBatch = 0
  private lastConfirmedBatch = 0
  private readonly process: Process

  constructor(process: Process) {
    this.process = process
  }

  write(batch: Batch): void {
    this.process.disk.write(batch)
    const areEarlierConfirmed = this.lastConfirmedBatch === this.lastWrittenBatch
    this.lastWrittenBatch = batch.batch
    if (!batch.mustSync && areEarlierConfirmed) this.confirm(batch)
    else this.startSync()
  }

  private startSync(): void {
    if (this.isSyncing) return
    this.isSyncing = true
    const { disk } = this.process
    const count = disk.unsyncedCount
    this.process.schedule(this.process.timing.syncMs(), () => this.finishSync(count))
  }

  /** Makes the oldest `count` batches durable: those that were written when the sync began. */
  private finishSync(count: number): void {
    const { process } = this
    if (process.crashIfDue("beforeSync")) return
    this.isSyncing = false
    const batchesToConfirm: Array<Batch> = []
    for (let remaining = count; remaining > 0; remaining--) {
      const batch = process.disk.syncOne()
      process.cloud.emit({ _tag: "Synced", node: process, batch })
      if (batch.batch > this.lastConfirmedBatch) batchesToConfirm.push(batch)
    }
    if (process.crashIfDue("afterSync")) return
    if (process.cloud.profile.mergesBatches) this.confirmMerged(batchesToConfirm)
    else for (const batch of batchesToConfirm) if (!this.confirm(batch)) return
    if (this.lastWrittenBatch > this.lastConfirmedBatch) this.startSync()
  }

  /** Confirms `batches` with one event for the last, because `Persisted` covers all earlier batches. */
  private confirmMerged(batches: ReadonlyArray<Batch>): void {
    for (const batch of batches) if (!this.confirmWithoutEvent(batch)) return
    const last = batches.at(-1)
    if (last !== undefined) this.process.step({ _tag: "Persisted", batch: last.batch })
  }

  /** Returns whether the process is still up. */
  private confirm(batch: Batch): boolean {
    if (!this.confirmWithoutEvent(batch)) return false
    return this.process.step({ _tag: "Persisted", batch: batch.batch })
  }

  /**
   * Marks the batch as confirmed, installs its snapshot, if any, and sends its messages. Returns whether the
   * process is still up.
   */
  private confirmWithoutEvent(batch: Batch): boolean {
    this.lastConfirmedBatch = batch.batch
    if (batch.snapshot !== undefined) this.process.applier.install(batch.snapshot)
    return this.process.sendAll(batch.afterPersist)
  }
}
