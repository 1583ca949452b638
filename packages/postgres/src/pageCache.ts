/** The cached first pages of one table's scans, which `currentPages.ts` brings to the version of a read. */
import { memoize } from "effect/Function"
import type { Entry } from "@distri/store/state/Base"
import { keysOf } from "@distri/store/state/IndexKeys"
import * as KeyRange from "@distri/store/state/KeyRange"
import type { IndexDefinition, Stored } from "@distri/store/state/State"
import { type CurrentPage, pageMin, WrittenKeys } from "./currentPages.ts"
import type { Edition } from "./table.ts"

// Decides when a scan of a short range also loads the entries after it (PG90). That serves mutations which work
// through an index range by range, such as through the lines of one order after another.
//
// Keys do not show whether one range follows another, so this measures the benefit instead.

/** The entries of one such load. */
const readAheadMax = 200

/** Of one table. So many sequences can be followed at once. */
const spansMax = 64
const creditMax = 32
/** A span costs 1, so it pays off if it spares this many loads. */
const hitsPerSpan = 4
/** Without credit, one load in so many reads ahead, in case the pattern has changed. */
const loadsPerTrial = 128

interface Span {
  readonly from: string
  /** Undefined if it reaches the end of the table. */
  readonly last: string | undefined
}

export class ReadAhead {
  #credit = creditMax / 2
  /** The oldest comes first. */
  readonly #spans: Array<Span> = []

  get isWorthwhile(): boolean {
    return this.#credit >= 1
  }

  /** The start of the latest span that has the start of `range`. */
  find({ from }: KeyRange.KeyRange): string | undefined {
    return this.#spans.findLast((span) => span.from <= from && from <= (span.last ?? from))?.from
  }

  onSpan(span: Span): void {
    this.#credit -= 1
    if (this.#spans.push(span) > spansMax) this.#spans.shift()
  }

  onHit(): void {
    this.#earn(1 / hitsPerSpan)
  }

  onPlainLoad(): void {
    this.#earn(1 / loadsPerTrial)
  }

  #earn(credit: number): void {
    this.#credit = Math.min(this.#credit + credit, creditMax)
  }
}

interface Cached {
  readonly page: CurrentPage
  /** The page is valid only while the cache has this record of its table. */
  readonly written: WrittenKeys
}

/** A page as it was loaded. Its `undo` entries may lie beyond it. */
type Loaded = Pick<CurrentPage, "entries" | "last"> & { readonly undo: ReadonlyArray<Entry> }

/** What to load for a scan. */
interface Plan {
  readonly range: KeyRange.KeyRange
  /** Negative for a scan that goes backwards. */
  readonly limit: number
  /** Caches what was loaded, and returns the scan's part of it. */
  readonly keep: (loaded: Loaded) => CurrentPage
}

const readAheadOf = memoize<WrittenKeys, ReadAhead>(() => new ReadAhead())

/** The part of a forward page that lies in `range`, whose start it must cover. */
const clip = ({ entries, last, version }: CurrentPage, range: KeyRange.KeyRange): CurrentPage => ({
  entries: entries.filter(([key]) => KeyRange.has(range, key)),
  last: last !== undefined && KeyRange.has(range, last) ? last : undefined,
  version
})

export class PageCache {
  readonly #edition: Edition
  readonly #table: number
  readonly #index: IndexDefinition | undefined

  constructor(edition: Edition, table: number, index: IndexDefinition | undefined) {
    this.#edition = edition
    this.#table = table
    this.#index = index
  }

  /** Undefined if the page has to be loaded. */
  get(range: KeyRange.KeyRange, reverse: boolean, version: number): CurrentPage | undefined {
    const { expires, node, number } = this.#edition
    const written = node.cache.recent.keysOf(number, this.#table)
    if (written === undefined || written.expires !== expires) return undefined
    const own = this.#find(written, range, reverse)
    const found = own ?? (reverse ? undefined : this.#findAhead(written, range))
    const page = found && written.patch(found, range, reverse, version)
    if (page === undefined || page === own) return page
    if (own === undefined) readAheadOf(written).onHit()
    this.#set(range, reverse, { page, written })
    return page
  }

  /** Call this before a load, so that the changes during it are recorded. `stale` is what `get` has returned. */
  plan(
    range: KeyRange.KeyRange,
    limit: number,
    version: number,
    stale: CurrentPage | undefined,
    mayReadAhead: boolean
  ): Plan {
    const written = this.#follow()
    const reverse = limit < 0
    const readAhead = written && readAheadOf(written)
    const isShort = !reverse && range.to !== undefined && stale === undefined
    const isAhead =
      mayReadAhead && isShort && limit <= readAheadMax && readAhead?.isWorthwhile === true
    const loaded = isAhead ? KeyRange.onwards(range) : range
    // The head of a queue would otherwise need a load for each entry.
    const least = isAhead ? readAheadMax : stale === undefined ? 0 : pageMin

    const keep: Plan["keep"] = ({ entries: unchanged, last, undo }) => {
      const entries = unchanged
        .concat(
          undo.filter(([key]) => last === undefined || key === last || key < last !== reverse)
        )
        .toSorted(([a], [b]) => (a < b === reverse ? 1 : -1))
      const page = isAhead ? clip({ entries, last, version }, range) : { entries, last, version }
      if (written === undefined) return page
      if (isAhead) {
        this.#set(loaded, reverse, { written, page: { entries, last, version } })
        readAhead!.onSpan({ from: range.from, last })
      } else readAhead!.onPlainLoad()
      this.#set(range, reverse, { written, page })
      return page
    }
    return { range: loaded, limit: Math.sign(limit) * Math.max(least, Math.abs(limit)), keep }
  }

  #find(written: WrittenKeys, range: KeyRange.KeyRange, reverse: boolean) {
    const cached = this.#edition.node.cache.get<Cached>(this.#keyOf(range, reverse))
    return cached?.written === written ? cached.page : undefined
  }

  #findAhead(written: WrittenKeys, range: KeyRange.KeyRange) {
    const from = readAheadOf(written).find(range)
    const span =
      from === undefined ? undefined : this.#find(written, { from, to: undefined }, false)
    // A scan from there on may have replaced the span with a shorter page.
    return span && range.from <= (span.last ?? range.from) ? clip(span, range) : undefined
  }

  /** Undefined if the table's documents expire by another option now. */
  #follow(): WrittenKeys | undefined {
    const { expires, node, number, to } = this.#edition
    const known = node.cache.recent.keysOf(number, this.#table)
    if (known !== undefined && known.expires === expires) return known
    if (known !== undefined && to !== undefined) return undefined
    const written = new WrittenKeys(keysIn(this.#index), expires, node.version())
    node.cache.recent.follow(number, this.#table, written)
    return written
  }

  #set(range: KeyRange.KeyRange, reverse: boolean, cached: Cached): void {
    const bytes = footprintOf(cached.page.entries)
    this.#edition.node.cache.set(this.#keyOf(range, reverse), cached, bytes)
  }

  #keyOf({ from, to }: KeyRange.KeyRange, reverse: boolean) {
    return `${this.#table}${reverse ? "-" : "+"}${to?.length}/${to}${from}`
  }
}

/** The keys of a document in `index`, or else its id. Undefined if the index cannot hold it. */
export const keysIn =
  (index: IndexDefinition | undefined) =>
  ({ document }: Stored): ReadonlyArray<string> | undefined => {
    if (index === undefined) return [document["_id"]]
    const computed = keysOf(index, document)
    return computed._tag === "Keys" ? computed.keys : undefined
  }

export const footprintOf = (entries: ReadonlyArray<Entry>): number =>
  entries.reduce((sum, [key, stored]) => sum + 64 + key.length + (stored?.footprint ?? 0), 0)
