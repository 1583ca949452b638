/** Applies committed entries to a node's state machine after a random delay, and takes snapshots. */
import type { Entry } from "@distri/raft/Entry"
import type { LogIndex } from "@distri/raft/LogIndex"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import type { SnapshotData } from "../StateMachine.ts"
import type { Process } from "../Process.ts"

export class Applier {
  private queue: Array<Entry> = []
  private isApplyScheduled = false
  private isSnapshotting = false
  /** The highest index reported to the Raft core as applied. */
  private reportedIndex: LogIndex = 0
  private readonly process: Process

  constructor(process: Process) {
    this.process = process
  }

  add(entries: ReadonlyArray<Entry>): void {
    for (const entry of entries) this.queue.push(entry)
    this.scheduleApply()
  }

  /** Restores the state machine from a received snapshot, and drops the queued entries. */
  install(snapshot: SnapshotMeta): void {
    const { process } = this
    this.queue = []
    process.stateMachine.install(readSnapshotData(process, snapshot))
    process.cloud.emit({ _tag: "SnapshotInstalled", node: process, snapshot })
    process.requests.onSnapshotInstalled()
  }

  /**
   * Snapshots the state machine, if that is possible now. The log retains the last `trailingEntries` entries
   * that the snapshot covers.
   */
  takeSnapshot(trailingEntries: number): void {
    const { process } = this
    const { stateMachine, disk } = process
    const log = process.raft!.log
    const index = log.applied
    if (this.isSnapshotting || index <= disk.snapshot.index) return
    // The Raft core, whose configuration the snapshot records, can lag behind the state machine.
    if (index !== stateMachine.appliedIndex) return
    // Skip if a newer, received snapshot is being persisted and has already replaced these entries.
    if (log.term(index) === undefined || log.snapshot.index > index) return
    const data = process.stateMachine.snapshot()
    const snapshot: SnapshotMeta = {
      index,
      term: log.term(index)!,
      time: log.entry(index)?.time ?? log.snapshot.time,
      configuration: process.raft!.configuration,
      reference: `${process.id}#${process.generation}@${index}`,
      // A placeholder, because the simulator never serializes a snapshot.
      bytes: 100,
      digest: String(stateMachine.digest)
    }
    this.isSnapshotting = true
    process.schedule(process.cloud.profile.snapshotMs, () =>
      this.storeSnapshot(snapshot, data, trailingEntries)
    )
  }

  private storeSnapshot(snapshot: SnapshotMeta, data: SnapshotData, trailingEntries: number): void {
    const { process } = this
    const { disk } = process
    this.isSnapshotting = false
    if (disk.snapshot.index >= snapshot.index) return
    const keepFrom = Math.max(1, snapshot.index + 1 - trailingEntries)
    disk.storeSnapshot(snapshot, data)
    disk.compact(snapshot, keepFrom)
    process.cloud.emit({ _tag: "SnapshotStored", node: process, snapshot })
    process.step({ _tag: "SnapshotTaken", snapshot, keepFrom })
  }

  private scheduleApply(): void {
    if (this.isApplyScheduled || this.queue.length === 0) return
    this.isApplyScheduled = true
    this.process.schedule(this.process.timing.applyMs(), () => this.applyQueued())
  }

  private applyQueued(): void {
    const { process } = this
    this.isApplyScheduled = false
    if (this.queue.length === 0) return
    const entries = this.queue.splice(0, process.timing.applyCount(this.queue.length))
    const outcomes = entries.map((entry) => {
      const outcome = process.stateMachine.apply(entry)
      const { tookEffect } = outcome
      process.cloud.emit({ _tag: "Applied", node: process, entry, tookEffect })
      return outcome
    })
    if (process.crashIfDue("beforeAnswer")) return
    entries.forEach((entry, position) =>
      process.requests.onApplied(entry, outcomes[position]!.result)
    )
    const index = process.stateMachine.appliedIndex
    if (process.cloud.profile.applyReportMaxMs === 0) this.reportApplied(index)
    else process.schedule(process.timing.applyReportMs(), () => this.reportApplied(index))
    this.scheduleApply()
  }

  /**
   * Reports `Applied` to the Raft core, and takes a snapshot if one is due. A delayed report may arrive after
   * a later apply or a snapshot install.
   */
  private reportApplied(index: LogIndex): void {
    const { process } = this
    if (index < this.reportedIndex) return
    this.reportedIndex = index
    const isStillUp = process.step({ _tag: "Applied", index })
    if (!isStillUp) return
    const { snapshotThreshold, trailingEntries } = process.cloud.profile
    if (process.stateMachine.appliedIndex - process.disk.snapshot.index >= snapshotThreshold) {
      this.takeSnapshot(trailingEntries)
    }
  }
}

const readSnapshotData = (process: Process, snapshot: SnapshotMeta): SnapshotData => {
  const data = process.disk.readSnapshot(snapshot.reference)
  if (data === undefined) throw new Error(`${process.name} lost snapshot ${snapshot.reference}`)
  return data
}
