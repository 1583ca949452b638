/**
 * Persists the batches (Raft's atomic disk writes) of a simulated node with group commit: batches that arrive
 * during a sync wait for the next sync. A batch's `afterPersist` messages are sent only once it is durable
 * (RA11). A batch without `mustSync` is confirmed (reported to Raft as durable) at once if all earlier
 * batches are confirmed.
 */
import type { Batch } from "@distri/raft/Output"
import type { Process } from "../Process.ts"

export class Writer {
  private isSyncing = false
  /** The number of the last batch written, and of the last batch reported to the Raft core as durable. */
  private written = 0
  private confirmed = 0
  private readonly process: Process

  constructor(process: Process) {
    this.process = process
  }

  write(batch: Batch): void {
    const { disk, breaks } = this.process
    disk.write(batch)
    const areEarlierConfirmed = this.confirmed === this.written
    this.written = batch.batch
    if (breaks.answerBeforeSync === true && !this.process.sendAll(batch.afterPersist)) return
    if ((!batch.mustSync && areEarlierConfirmed) || breaks.persistedBeforeSync === true) {
      this.confirm(batch)
    } else this.startSync()
  }

  private startSync(): void {
    if (this.isSyncing) return
    this.isSyncing = true
    const { disk } = this.process
    const count = disk.unsyncedCount
    this.process.after(this.process.speed.syncMs(), () => this.finishSync(count))
  }

  private finishSync(count: number): void {
    const { process } = this
    if (process.crashesAt("beforeSync")) return
    this.isSyncing = false
    const synced: Array<Batch> = []
    for (let left = count; left > 0; left--) {
      const batch = process.disk.syncOne()
      process.cloud.emit({ _tag: "Synced", node: process, batch })
      if (batch.batch > this.confirmed) synced.push(batch)
    }
    if (process.crashesAt("afterSync")) return
    if (process.cloud.profile.mergesBatches) this.confirmAll(synced)
    else for (const batch of synced) if (!this.confirm(batch)) return
    if (this.written > this.confirmed) this.startSync()
  }

  /** Reports only the last batch, because `Persisted` covers all earlier batches. */
  private confirmAll(batches: ReadonlyArray<Batch>): void {
    for (const batch of batches) if (!this.completeBatch(batch)) return
    const last = batches.at(-1)
    if (last !== undefined) this.process.step({ _tag: "Persisted", batch: last.batch })
  }

  /** Returns whether the process is still up. */
  private confirm(batch: Batch): boolean {
    if (!this.completeBatch(batch)) return false
    return this.process.step({ _tag: "Persisted", batch: batch.batch })
  }

  /**
   * Installs the batch's snapshot, if any, and sends its messages. Returns whether the process is still up.
   */
  private completeBatch(batch: Batch): boolean {
    this.confirmed = batch.batch
    if (batch.snapshot !== undefined) this.process.applier.install(batch.snapshot)
    if (this.process.breaks.answerBeforeSync === true) return true
    return this.process.sendAll(batch.afterPersist)
  }
}
