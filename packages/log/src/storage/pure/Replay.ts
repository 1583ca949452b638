/**
 * Rebuilds a node's Raft state by applying the records of all segments (the files of the write-ahead log) in
 * order. Rejects any record that is inconsistent with the records before it (WA11).
 *
 * Replay starts at the head record (a copy of the log's state) of the oldest remaining segment, since
 * compaction has deleted earlier segments. At the end, `finish` checks that the snapshot covers all the
 * deleted entries.
 */
import type { Entry } from "@distri/raft/Entry"
import type { LogIndex } from "@distri/raft/LogIndex"
import type { Restored } from "@distri/raft/Restored"
import type { StoredBatch } from "@distri/raft/wire/RecordCodec"
import { afterBatch, afterCompaction, type LogState } from "./LogState.ts"
import { decodeBatches, decodeCompaction, decodeHead } from "./RecordBody.ts"
import type { ScannedRecord } from "./Record.ts"

export class Replay {
  /** The sequence number and checksum of the last applied record, if there is one. */
  sequence: number | undefined
  checksum = 0
  /** Undefined until the first record is applied. */
  state: LogState | undefined
  /** The highest entry index in the current segment. The caller resets it to 0 before each segment. */
  highestIndex: LogIndex = 0
  /** The log index that precedes `entries[0]`. */
  private baseIndex: LogIndex = 0
  private entries: Array<Entry> = []

  /** Applies a record. If it is invalid, returns the problem, and this `Replay` must be discarded. */
  apply({ header, body }: ScannedRecord): string | undefined {
    if (this.sequence !== undefined) {
      if (header.sequence !== this.sequence + 1) return `record ${header.sequence} is out of order`
      if (header.previousChecksum !== this.checksum) return "the checksum chain is broken"
    }
    this.sequence = header.sequence
    this.checksum = header.checksum
    if (header.kind === "head") return this.applyHead(body)
    if (header.kind === "compact") return this.applyCompaction(body)
    const batches = decodeBatches(body)
    if (batches === undefined) return "malformed record body"
    for (const batch of batches) {
      const problem = this.applyBatch(batch)
      if (problem !== undefined) return problem
    }
    return undefined
  }

  /** Returns the state that Raft restarts from, or a description of what is missing. */
  finish(): Restored | string {
    const { state, baseIndex, entries } = this
    if (state === undefined) return "there is no record"
    const { hardState, snapshot } = state
    if (baseIndex > snapshot.index) return `the entries up to ${baseIndex} are missing`
    const commit = Math.max(hardState.commit, snapshot.index)
    return { hardState: { ...hardState, commit }, snapshot, entries }
  }

  /**
   * The first head supplies the initial state. The head that creates a log also holds its first entries, so
   * that creation is one atomic write. A later head has no entries, and must agree with the replayed state on
   * the log id and the last index.
   */
  private applyHead(body: Uint8Array): string | undefined {
    const head = decodeHead(body)
    if (head === undefined) return "malformed record body"
    const { state: headState, entries } = head
    if (this.state === undefined) {
      this.baseIndex = headState.lastIndex
      const { hardState } = headState
      const batch = { hardState, truncateFrom: undefined, entries, snapshot: undefined }
      return this.advance(afterBatch(headState, batch), entries)
    }
    const isConsistent =
      headState.log === this.state.log && headState.lastIndex === this.state.lastIndex
    return isConsistent
      ? this.advance(headState, entries)
      : "the head record contradicts the records before it"
  }

  private applyCompaction(body: Uint8Array): string | undefined {
    const compaction = decodeCompaction(body)
    if (compaction === undefined || this.state === undefined) return "malformed record body"
    const compactedCount = compaction.keepFrom - 1 - this.baseIndex
    const problem = this.advance(afterCompaction(this.state, compaction), [])
    if (problem === undefined && compactedCount > 0) {
      this.baseIndex += this.entries.splice(0, compactedCount).length
    }
    return problem
  }

  private applyBatch(batch: StoredBatch): string | undefined {
    if (this.state === undefined) return "the head record is missing"
    const next = afterBatch(this.state, batch)
    if (batch.snapshot !== undefined) {
      this.entries = []
      this.baseIndex = batch.snapshot.index
    } else if (batch.truncateFrom !== undefined) {
      // The truncation may start at an entry of a deleted segment.
      this.baseIndex = Math.min(this.baseIndex, batch.truncateFrom - 1)
      this.entries.length = Math.max(0, batch.truncateFrom - 1 - this.baseIndex)
    }
    return this.advance(next, batch.entries)
  }

  /** Adopts the state `next`, and appends `entries`. If `next` is a problem's text, returns that. */
  private advance(next: LogState | string, entries: ReadonlyArray<Entry>): string | undefined {
    if (typeof next === "string") return next
    this.state = next
    for (const entry of entries) {
      const previousTerm = this.entries.at(-1)?.term ?? this.baseTerm()
      if (entry.term < previousTerm || entry.term > next.hardState.term) {
        return `entry ${entry.index} is of term ${entry.term}, out of order`
      }
      this.entries.push(entry)
      this.highestIndex = Math.max(this.highestIndex, entry.index)
    }
    return undefined
  }

  /** The term of the entry at `baseIndex`, or 0 if it is unknown. */
  private baseTerm(): number {
    const snapshot = this.state?.snapshot
    return snapshot?.index === this.baseIndex ? snapshot.term : 0
  }
}
