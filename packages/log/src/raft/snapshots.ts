/**
 * Tracks this node's latest snapshot, and lets Raft compact entries that no written snapshot covers yet.
 *
 * Writing a snapshot takes time proportional to the database's size, and few snapshots are ever read. So Raft
 * gets a placeholder, and a snapshot is written when another node needs it.
 *
 * Compaction continues while a snapshot is written, because the disk has the later entries (RL25). Only a node that
 * catches up from a snapshot needs them in memory: they are *held* for it, and compacted afterwards.
 */
import type { LogIndex } from "@distri/raft/LogIndex"
import type { Snap } from "@distri/raft/Message"
import type { LogView } from "@distri/raft/RaftView"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import * as WritePace from "./pure/WritePace.ts"
import type { CommittedEntries, ConfigurationHistory } from "./committedEntries.ts"
import type { OutgoingTransfers } from "./snapshotTransfer.ts"

/** The reference (name in the storage) of a placeholder snapshot, which has no data. */
const placeholderReference = "unwritten"

/** A node that waits for a snapshot asks again at each heartbeat, or each second. Then it starts its download. */
const neededForTicks = 30

/** A snapshot that is being written. The writer counts its `bytes`. */
export interface Write {
  readonly index: LogIndex
  /** `CommittedEntries.addedBytes` when the write began. */
  readonly startBytes: number
  bytes: number
}

interface Options {
  readonly log: LogView
  readonly committed: CommittedEntries
  readonly retainedMaxBytes: number
  readonly isMemory: boolean
  readonly tickMs: number
  readonly configurations: ConfigurationHistory
  readonly transfers: OutgoingTransfers
  readonly nowMs: () => number
  /** Called when a node needs a snapshot that is not written yet. */
  readonly onSnapshotNeeded: () => void
}

export class Snapshots {
  readonly #options: Options
  #lastWritten: SnapshotMeta | undefined = undefined
  readonly #writes = new Set<Write>()
  #neededUntilMs = -Infinity
  /** The highest index that was to be compacted, even if its entry is held. */
  #wantedThrough: LogIndex = 0
  /** Nothing is held any more for a node that needs the entries after this index, or after a lower one. */
  #abandonedThrough: LogIndex = -1
  #patience = WritePace.fullPatience
  #tickedAtMs: number

  constructor(options: Options) {
    this.#options = options
    this.#tickedAtMs = options.nowMs()
  }

  /** The newest written snapshot, not counting the empty one that a cloud starts with (reference ""). */
  get latestWritten(): SnapshotMeta | undefined {
    const { snapshot } = this.#options.log
    const isWritten = snapshot.reference !== "" && snapshot.reference !== placeholderReference
    const isNewer = snapshot.index > (this.#lastWritten?.index ?? 0)
    return isWritten && isNewer ? snapshot : this.#lastWritten
  }

  /** What the writers must be slowed for, if anything. */
  get backlog(): WritePace.Backlog | undefined {
    if (this.#writes.size === 0 && this.#heldAfter === Infinity) return undefined
    const usage = this.#usage
    return WritePace.backlogOf(this.#patience.restMs > 0 ? { ...usage, heldBytes: 0 } : usage)
  }

  /** Limits what the writers give up for nodes that catch up (RL26). Returns true if it stops slowing them for those. */
  tick(nowMs: number): boolean {
    const [before, usage] = [this.#patience, this.#usage]
    this.#patience = WritePace.patienceAfter(before, usage, nowMs - this.#tickedAtMs)
    this.#tickedAtMs = nowMs
    if (WritePace.holdsTooMuch(usage)) this.#abandonedThrough = this.#heldAfter
    return before.restMs === 0 && this.#patience.restMs > 0
  }

  get #usage(): WritePace.Usage {
    const { committed, isMemory, retainedMaxBytes } = this.#options
    const heldAfter = this.#heldAfter
    const [write] = this.#writes
    return {
      retainedMaxBytes,
      heldBytes: heldAfter === Infinity ? 0 : committed.bytesAfter(heldAfter),
      unsavedBytes: write === undefined || isMemory ? 0 : committed.addedBytes - write.startBytes,
      snapshotBytes: Math.max(write?.bytes ?? 0, this.latestWritten?.bytes ?? 0)
    }
  }

  /** The entries after this index are held. A snapshot whose next entry is gone already is of no use to anyone. */
  get #heldAfter(): LogIndex {
    const { log, nowMs, transfers } = this.#options
    const isNeeded = nowMs() < this.#neededUntilMs
    if (!isNeeded && transfers.isEmpty) return Infinity
    const needed = isNeeded ? [...this.#writes, this.latestWritten] : []
    const indexes = [...needed.map((snapshot) => snapshot?.index ?? Infinity), ...transfers.indexes]
    const lowest = Math.max(log.firstIndex - 1, this.#abandonedThrough + 1)
    return Math.min(...indexes.filter((index) => index >= lowest))
  }

  /** Asks for a snapshot, and holds the entries after it for a while. */
  request(): void {
    const { nowMs, onSnapshotNeeded, tickMs } = this.#options
    this.#neededUntilMs = nowMs() + neededForTicks * tickMs
    onSnapshotNeeded()
  }

  beginWrite(index: LogIndex): Write {
    const write = { index, startBytes: this.#options.committed.addedBytes, bytes: 0 }
    this.#writes.add(write)
    return write
  }

  endWrite(write: Write): void {
    this.#writes.delete(write)
  }

  /** Records that the storage holds `snapshot`. Returns `keepFrom`, or the first held entry if that is lower. */
  recordSnapshot(snapshot: SnapshotMeta, keepFrom: LogIndex): LogIndex {
    this.#lastWritten = snapshot
    return this.#limitCompaction(keepFrom - 1) + 1
  }

  /** The index through which entries were to be compacted, if some of them are still there. */
  get postponedThrough(): LogIndex | undefined {
    return this.#wantedThrough >= this.#options.log.firstIndex ? this.#wantedThrough : undefined
  }

  #limitCompaction(through: LogIndex): LogIndex {
    this.#wantedThrough = Math.max(this.#wantedThrough, through)
    return Math.min(through, this.#heldAfter)
  }

  /**
   * Plans the compaction of the entries up to `through`: returns the snapshot that replaces them in Raft and
   * the first index to keep. Returns undefined if there is nothing to compact.
   */
  compactionThrough(
    through: LogIndex
  ): { readonly snapshot: SnapshotMeta; readonly keepFrom: LogIndex } | undefined {
    const { configurations, log } = this.#options
    const index = this.#limitCompaction(through)
    const entry = log.entry(index)
    const configuration = configurations.at(index)
    if (entry === undefined || configuration === undefined) return undefined
    // Raft's current snapshot may be replaced by a placeholder, so remember it if it is a written one.
    this.#lastWritten = this.latestWritten
    const keepFrom = index + 1
    // Prefer a written snapshot if it covers the compacted entries.
    if (this.#lastWritten !== undefined && this.#lastWritten.index >= index)
      return { snapshot: this.#lastWritten, keepFrom }
    const { term, time } = entry
    const placeholder = { reference: placeholderReference, bytes: 0, digest: "" }
    return { snapshot: { index, term, time, configuration, ...placeholder }, keepFrom }
  }

  /**
   * Called when Raft offers a snapshot to another node. Registers the transfer and returns true. For a
   * placeholder, requests that a snapshot be written, and returns false.
   */
  tryOffer({ snapshot: { bytes, index, reference }, to }: Snap): boolean {
    const { nowMs, transfers } = this.#options
    if (reference === placeholderReference) {
      this.request()
      return false
    }
    transfers.begin(to, index, nowMs(), bytes)
    return true
  }
}
