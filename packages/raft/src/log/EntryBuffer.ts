/** Stores the log entries that have not been compacted. `Log` extends this class. */
import { type Entry, entryBytes } from "../Entry.ts"
import { invariant } from "../invariant.ts"
import type { LogIndex, Term } from "../LogIndex.ts"

/** A shared empty array, to avoid allocations. */
export const noEntries: ReadonlyArray<Entry> = []

/**
 * Holds the entries that are in memory, and compares them with the logs of other nodes.
 *
 * `entries[0]` has the log index `baseIndex + 1`. The term at `baseIndex` is kept after compaction, because
 * the consistency check for the first retained entry needs it (Raft §7). Entries are immutable and are
 * returned without copying.
 */
export class EntryBuffer {
  private baseIndex: LogIndex
  private baseTerm: Term
  private entries: Array<Entry> = []
  /** The last result of `range`: the followers, the disk and the application often need the same entries. */
  private cachedRange: ReadonlyArray<Entry> = noEntries

  constructor(baseIndex: LogIndex, baseTerm: Term) {
    this.baseIndex = baseIndex
    this.baseTerm = baseTerm
  }

  get firstIndex(): LogIndex {
    return this.baseIndex + 1
  }

  get lastIndex(): LogIndex {
    return this.baseIndex + this.entries.length
  }

  get lastTerm(): Term {
    return this.entry(this.lastIndex)?.term ?? this.baseTerm
  }

  entry(index: LogIndex): Entry | undefined {
    const position = index - this.baseIndex - 1
    // V8 deoptimizes the access after an out-of-bounds read.
    return position >= 0 && position < this.entries.length ? this.entries[position] : undefined
  }

  /** The term of the entry at `index`. Also known for `firstIndex - 1`. */
  term(index: LogIndex): Term | undefined {
    return index === this.baseIndex ? this.baseTerm : this.entry(index)?.term
  }

  matches(index: LogIndex, term: Term): boolean {
    return this.term(index) === term
  }

  /** Whether a log that ends at (`index`, `term`) is at least as up to date as this one (Raft §5.4.1). */
  isUpToDate(index: LogIndex, term: Term): boolean {
    const lastTerm = this.lastTerm
    return term > lastTerm || (term === lastTerm && index >= this.lastIndex)
  }

  /**
   * Finds the last entry at or before `index` whose term is at most `term`: the last point where two logs can
   * still match. So one rejected append can skip whole terms (Raft §5.3). If the search reaches an index with
   * an unknown term, returns that index with term 0.
   */
  findConflictByTerm(
    index: LogIndex,
    term: Term
  ): { readonly index: LogIndex; readonly term: Term } {
    let localIndex = index
    let localTerm = this.term(localIndex)
    while (localTerm !== undefined && localTerm > term) localTerm = this.term(--localIndex)
    return { index: localIndex, term: localTerm ?? 0 }
  }

  /** The entries starting at `from` that fit into `maxBytes`. The first is included even if it is larger. */
  slice(from: LogIndex, maxBytes: number): ReadonlyArray<Entry> {
    let to = from - 1
    let bytes = 0
    for (let next = this.entry(from); next !== undefined; next = this.entry(to + 1)) {
      bytes += entryBytes(next)
      if (bytes > maxBytes && to >= from) break
      to++
    }
    return this.range(from, to)
  }

  /** Whether a change of membership is among the retained entries from `from` to `to`. */
  protected hasConfChange(from: LogIndex, to: LogIndex): boolean {
    for (let index = Math.max(from, this.firstIndex); index <= to; index++) {
      if (this.entry(index)?.kind === "confChange") return true
    }
    return false
  }

  /** The entries from `from` to `to`, both included. */
  protected range(from: LogIndex, to: LogIndex): ReadonlyArray<Entry> {
    invariant(from > this.baseIndex && to <= this.lastIndex, "RA7: a range is within the log")
    const count = to - from + 1
    if (count <= 0) return noEntries
    if (this.cachedRange.length !== count || this.cachedRange[0]!.index !== from) {
      this.cachedRange = this.entries.slice(from - this.firstIndex, to - this.baseIndex)
    }
    return this.cachedRange
  }

  /** Appends `entries`, except the first `skipCount` of them. */
  protected push(entries: ReadonlyArray<Entry>, skipCount: number): void {
    for (let position = skipCount; position < entries.length; position++) {
      const entry = entries[position]!
      invariant(
        entry.index === this.lastIndex + 1,
        "RA3: each entry directly follows the previous one"
      )
      this.entries.push(entry)
    }
  }

  /** Deletes the entries from index `from` on. */
  protected truncateFrom(from: LogIndex): void {
    this.entries.length = from - this.firstIndex
    this.cachedRange = noEntries
  }

  /** Deletes the entries before index `from`. The term at `from - 1` must be known. */
  protected dropBefore(from: LogIndex): void {
    const term = this.term(from - 1)
    invariant(term !== undefined, "RA7: the compaction point is within the log")
    this.entries = this.entries.slice(from - this.firstIndex)
    this.cachedRange = noEntries
    this.baseIndex = from - 1
    this.baseTerm = term
  }

  /** Deletes all entries. The next entry has index `baseIndex + 1`. */
  protected clear(baseIndex: LogIndex, baseTerm: Term): void {
    this.entries = []
    this.cachedRange = noEntries
    this.baseIndex = baseIndex
    this.baseTerm = baseTerm
  }
}
