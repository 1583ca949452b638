import type { Entry } from "../../../src/Entry.ts"
import type { HardState } from "../../../src/HardState.ts"
import type { LogIndex } from "../../../src/LogIndex.ts"
import type { Batch } from "../../../src/Output.ts"
import type { Restored } from "../../../src/Restored.ts"
import type { SnapshotMeta } from "../../../src/SnapshotMeta.ts"
import { describeEntry } from "./describe.ts"

/**
 * Models a node's disk by applying its batches. Throws if a batch leaves a gap, or overwrites entries
 * without truncating them.
 */
export class Disk {
  hardState: HardState
  snapshot: SnapshotMeta
  #entries: Array<Entry>
  /** The index before the first entry. */
  #base: LogIndex

  constructor({ entries, hardState, snapshot }: Restored) {
    this.hardState = hardState
    this.snapshot = snapshot
    this.#entries = [...entries]
    this.#base = (entries[0]?.index ?? snapshot.index + 1) - 1
  }

  get lastIndex(): LogIndex {
    return this.#base + this.#entries.length
  }

  write({ entries, hardState, snapshot, truncateFrom }: Batch): void {
    this.hardState = hardState
    if (snapshot !== undefined) {
      this.snapshot = snapshot
      this.#base = snapshot.index
      this.#entries = []
    } else if (truncateFrom !== undefined) {
      if (truncateFrom > this.lastIndex)
        throw new Error(`truncates at ${truncateFrom}, outside the log`)
      this.#entries = this.#entries.filter(({ index }) => index < truncateFrom)
    }
    for (const entry of entries) {
      if (entry.index !== this.lastIndex + 1) {
        throw new Error(`writes entry ${entry.index} after entry ${this.lastIndex}`)
      }
      this.#entries.push(entry)
    }
  }

  /** Compacts the entries up to `index`, which `snapshot` covers. */
  compact(index: LogIndex, snapshot: SnapshotMeta): void {
    this.snapshot = snapshot
    this.#entries = this.#entries.filter((entry) => entry.index > index)
    this.#base = index
  }

  restored(): Restored {
    return { hardState: this.hardState, snapshot: this.snapshot, entries: [...this.#entries] }
  }

  describe(): string {
    return this.#entries.length === 0
      ? `log is empty: first index=${this.#base + 1}, last index=${this.#base}`
      : this.#entries.map(describeEntry).join("\n")
  }
}
