/**
 * Selects the first `limit` documents in sort order from unordered input (top-k).
 *
 * Buffers up to twice that many, then sorts and truncates the buffer. From then on, a document that sorts
 * after the last one kept is dropped at once, which is the common case.
 *
 * `toSorted` cannot pause (see `Work.ts`), so the buffer holds only documents that are cheap to compare:
 * those that are sorted by short scalars. The others go into a separate list by binary insertion, which can
 * pause after each comparison.
 */
import * as KeyText from "../state/KeyText.ts"
import type { Stored } from "../state/State.ts"
import * as Work from "../Work.ts"
import type { Position } from "./Query.ts"
import * as Sort from "./Sort.ts"

interface Entry {
  readonly position: Position
  readonly stored: Stored
}

/** @category models */
export class TopK {
  /** The memory of the documents that it holds. */
  footprint = 0

  private readonly sort: Sort.Sort
  readonly limit: number
  /** Where the previous page ended. A position holds the sort values and the id of a document. */
  readonly after: Position | undefined
  /** The size of `after`, for estimating the cost of a comparison with it. */
  private readonly afterBytes: number
  private readonly compareEntries: (a: Entry, b: Entry) => number
  /** The documents with short sort values: unsorted, and fewer than twice `limit`. */
  private buffer: Array<Entry> = []
  /** The documents with long sort values: sorted, and at most `limit`. */
  private readonly longEntries: Array<Entry> = []
  /** The position of the last document that the latest truncation kept. Undefined before the first one. */
  cutoff: Position | undefined

  /** `limit` must be at least 1. Documents at or before the position `after` are ignored. */
  constructor(sort: Sort.Sort, limit: number, after?: Position) {
    this.sort = sort
    this.limit = limit
    this.after = after
    this.afterBytes = after === undefined ? 0 : KeyText.of(after.values).length
    this.compareEntries = (a, b) => Sort.compare(sort, a.position, b.position)
  }

  add(stored: Stored): Work.Work<void> {
    const { after, cutoff, sort, limit } = this
    const position = Sort.shortPositionOf(sort, stored.document)
    if (position === undefined) return this.addLong(stored)
    if (after !== undefined && Sort.compare(sort, position, after) <= 0) return
    if (cutoff !== undefined && Sort.compare(sort, position, cutoff) >= 0) return
    this.buffer.push({ position, stored })
    this.footprint += stored.footprint
    if (this.buffer.length < 2 * limit) return
    this.buffer = this.buffer.toSorted(this.compareEntries)
    while (this.buffer.length > limit) this.footprint -= this.buffer.pop()!.stored.footprint
    this.cutoff = this.buffer.at(-1)!.position
  }

  /** Returns the kept documents in sort order, possibly more than `limit`. Call it once, at the end. */
  sorted(): Work.Work<ReadonlyArray<Stored>> {
    const { longEntries, compareEntries, buffer } = this
    if (longEntries.length === 0) return buffer.toSorted(compareEntries).map(storedOf)
    const merged = Work.reduce<Entry, void>(buffer, undefined, (_, each) => this.insert(each))
    return Work.andThen(merged, () => longEntries.map(storedOf))
  }

  private addLong(stored: Stored): Work.Work<void> {
    const { after, afterBytes, sort } = this
    return Work.andThen(Sort.positionOf(sort, stored), (position) =>
      Work.andThen(
        after === undefined
          ? 1
          : Sort.compareInSteps(sort, position, after, stored.bytes + afterBytes),
        (order) => (order > 0 ? this.insert({ position, stored }) : undefined)
      )
    )
  }

  /** Inserts into `longEntries` by binary search, from the last entry: most input sorts after a full list. */
  private insert(
    entry: Entry,
    low = 0,
    high = this.longEntries.length,
    probe = high - 1
  ): Work.Work<void> {
    const { longEntries, sort, limit } = this
    if (low === high) {
      longEntries.splice(low, 0, entry)
      this.footprint += entry.stored.footprint
      if (longEntries.length > limit) this.footprint -= longEntries.pop()!.stored.footprint
      return
    }
    const { position, stored } = longEntries[probe]!
    const bytes = entry.stored.bytes + stored.bytes
    return Work.andThen(Sort.compareInSteps(sort, entry.position, position, bytes), (order) => {
      const [from, to] = order < 0 ? [low, probe] : [probe + 1, high]
      return this.insert(entry, from, to, (from + to) >>> 1)
    })
  }
}

const storedOf = ({ stored }: Entry) => stored
