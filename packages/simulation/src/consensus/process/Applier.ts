/** Applies committed entries to a simulated node's state machine after a random delay, and takes snapshots. */
import type { Entry } from "@distri/raft/Entry"
import type { LogIndex } from "@distri/raft/LogIndex"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import { emptyImage, type StateMachineImage } from "../StateMachine.ts"
import type { Process } from "../Process.ts"

export class Applier {
  private queue: Array<Entry> = []
  private isScheduled = false
  private isSnapshotting = false
  private reportedIndex: LogIndex = 0
  private readonly process: Process

  constructor(process: Process) {
    this.process = process
  }

  add(entries: ReadonlyArray<Entry>): void {
    for (const entry of entries) this.queue.push(entry)
    this.schedule()
  }

  /** Restores the state machine from a received snapshot, and drops the queued entries. */
  install(snapshot: SnapshotMeta): void {
    const { process } = this
    this.queue = []
    process.machine.install(readImage(process, snapshot))
    process.cloud.emit({ _tag: "SnapshotInstalled", node: process, snapshot })
    process.requests.onInstalled()
  }

  /**
   * Snapshots the state machine, unless a snapshot is in progress. The log retains the last `keep` entries
   * that the snapshot covers.
   */
  takeSnapshot(keep: number): void {
    const { process } = this
    const { machine, disk } = process
    const log = process.raft!.log
    const index = log.applied
    if (this.isSnapshotting || index <= disk.snapshot.index || index !== machine.applied) return
    // Skip if a newer, received snapshot is being persisted and has already replaced these entries.
    if (log.term(index) === undefined || log.snapshot.index > index) return
    const image = captureImage(process)
    const snapshot: SnapshotMeta = {
      index,
      term: log.term(index)!,
      time: log.entry(index)?.time ?? log.snapshot.time,
      configuration: process.raft!.configuration,
      reference: `${process.id}#${process.generation}@${index}`,
      bytes: 100,
      digest: String(machine.digest)
    }
    this.isSnapshotting = true
    process.after(process.cloud.profile.snapshotMs, () => this.store(snapshot, image, keep))
  }

  private store(snapshot: SnapshotMeta, image: StateMachineImage, keep: number): void {
    const { process } = this
    const { disk } = process
    this.isSnapshotting = false
    if (disk.snapshot.index >= snapshot.index) return
    const keepFrom = Math.max(1, snapshot.index + 1 - keep)
    disk.store(snapshot, image)
    disk.compact(snapshot, keepFrom)
    process.cloud.emit({ _tag: "SnapshotStored", node: process, snapshot })
    process.step({ _tag: "SnapshotTaken", snapshot, keepFrom })
  }

  private schedule(): void {
    if (this.isScheduled || this.queue.length === 0) return
    this.isScheduled = true
    this.process.after(this.process.speed.applyMs(), () => this.applyQueued())
  }

  private applyQueued(): void {
    const { process } = this
    this.isScheduled = false
    if (this.queue.length === 0) return
    const entries = this.queue.splice(0, process.speed.applyCount(this.queue.length))
    const results = entries.map((entry) => {
      const applied = process.machine.apply(entry)
      const { tookEffect } = applied
      process.cloud.emit({ _tag: "Applied", node: process, entry, tookEffect })
      return applied
    })
    if (process.crashesAt("beforeAnswer")) return
    entries.forEach((entry, at) => process.requests.onApplied(entry, results[at]!.result))
    const index = process.machine.applied
    if (process.cloud.profile.reportMaxMs === 0) this.report(index)
    else process.after(process.speed.reportMs(), () => this.report(index))
    this.schedule()
  }

  /** Reports `Applied` to the Raft core. The report may arrive after a later apply or a snapshot install. */
  private report(index: LogIndex): void {
    const { process } = this
    if (index < this.reportedIndex) return
    this.reportedIndex = index
    if (!process.step({ _tag: "Applied", index })) return
    const { snapshotEvery, snapshotKeep } = process.cloud.profile
    if (process.machine.applied - process.disk.snapshot.index >= snapshotEvery) {
      this.takeSnapshot(snapshotKeep)
    }
  }
}

/** Reads the contents of a snapshot from the disk. */
const readImage = (process: Process, snapshot: SnapshotMeta): StateMachineImage => {
  const image = process.disk.image(snapshot.reference)
  if (image === undefined) throw new Error(`${process.name} lost snapshot ${snapshot.reference}`)
  return image
}

/** Copies the state machine as the contents of a new snapshot. `breaks` holds deliberate bugs. */
const captureImage = (process: Process): StateMachineImage => {
  const image = process.machine.image()
  const { sessions } = emptyImage(0)
  return process.breaks.snapshotWithoutSessions === true ? { ...image, sessions } : image
}
