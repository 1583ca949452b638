/**
 * Tracks this node's latest snapshot, and lets Raft compact entries that no written snapshot covers yet.
 *
 * Writing a snapshot takes time proportional to the database's size, and few snapshots are ever read. So Raft
 * gets a placeholder, and a snapshot is written when another node needs it.
 */
import type { LogIndex } from "@distri/raft/LogIndex"
import type { Snap } from "@distri/raft/Message"
import type { LogView } from "@distri/raft/RaftView"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import type { ConfigurationHistory } from "./committedEntries.ts"
import type { OutgoingTransfers } from "./snapshotTransfer.ts"

/** The reference (name in the storage) of a placeholder snapshot, which has no data. */
const placeholderReference = "unwritten"

interface Options {
  readonly log: LogView
  readonly configurations: ConfigurationHistory
  readonly transfers: OutgoingTransfers
  readonly nowMs: () => number
  /** Called when Raft tries to send a placeholder to another node. */
  readonly onSnapshotNeeded: () => void
}

export class Snapshots {
  readonly #options: Options
  #lastWritten: SnapshotMeta | undefined = undefined

  constructor(options: Options) {
    this.#options = options
  }

  /** The newest written snapshot, not counting the empty one that a cloud starts with (reference ""). */
  get latestWritten(): SnapshotMeta | undefined {
    const { snapshot } = this.#options.log
    const isWritten = snapshot.reference !== "" && snapshot.reference !== placeholderReference
    const isNewer = snapshot.index > (this.#lastWritten?.index ?? 0)
    return isWritten && isNewer ? snapshot : this.#lastWritten
  }

  /** Records that the storage holds `snapshot`. */
  recordSnapshot(snapshot: SnapshotMeta): void {
    this.#lastWritten = snapshot
  }

  /**
   * Plans the compaction of the entries up to `through`: returns the snapshot that replaces them in Raft and
   * the first index to keep. Returns undefined if there is nothing to compact.
   */
  compactionThrough(
    through: LogIndex
  ): { readonly snapshot: SnapshotMeta; readonly keepFrom: LogIndex } | undefined {
    const { configurations, log, transfers } = this.#options
    // A node that is downloading a snapshot will need the entries after it.
    const index = Math.min(through, transfers.lowestIndex)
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
  tryOffer({ snapshot: { index, reference }, to }: Snap): boolean {
    const { nowMs, onSnapshotNeeded, transfers } = this.#options
    if (reference === placeholderReference) {
      onSnapshotNeeded()
      return false
    }
    transfers.begin(to, index, nowMs())
    return true
  }
}
