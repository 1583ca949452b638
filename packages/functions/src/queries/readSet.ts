/**
 * What the runs of live queries have read, indexed so that a change finds the views that it may alter.
 *
 * A read by id is found by that id. Any other read is a filter in a `WatcherIndex`, as for a watch. If it
 * stopped at its limit, changes that sort after its last document do not concern it. Nor do those up to its cursor.
 */
import { nextExpiryMs } from "@distri/store/apply/expiry"
import * as Matcher from "@distri/store/filter/Matcher"
import type { Position } from "@distri/store/query/Query"
import type { Selection } from "@distri/store/query/Selection"
import * as Sort from "@distri/store/query/Sort"
import type { Collection, Stored } from "@distri/store/state/State"
import { equals } from "@distri/store/value/Compare"
import type { Change } from "@distri/store/watch/Change"
import { keysOf, WatcherIndex } from "@distri/store/watch/WatcherIndex"
import * as Work from "@distri/store/Work"

interface Range {
  readonly collection: string
  readonly selection: Selection
  /** The last document, if the read stopped at its limit. */
  last: Position | undefined
}

/** A filter of this length takes about as much memory as a read by id. */
const rangeLength = 64

export class ReadSet {
  readonly ids = new Map<string, Set<string>>()
  readonly ranges: Array<Range> = []
  /**
   * The log time at which a document that was read expires. A read hides it from then on, although its
   * removal is a later change.
   */
  validUntil = Infinity

  /** How many documents and ranges were read. A filter with a long list counts as several ranges. */
  get size(): number {
    let size = 0
    for (const { selection } of this.ranges) size += Math.ceil(selection.filterLength / rangeLength)
    for (const ids of this.ids.values()) size += ids.size
    return size
  }

  addId(collection: string, id: string, found: Stored | undefined): void {
    const ids = this.ids.get(collection)
    if (ids === undefined) this.ids.set(collection, new Set([id]))
    else ids.add(id)
    if (found !== undefined) this.validUntil = Math.min(this.validUntil, found.expiresMs)
  }

  addRange(collection: string, selection: Selection, found: ReadonlyArray<Stored>): void {
    const last = found.length === selection.limit ? found.at(-1) : undefined
    this.ranges.push({
      collection,
      selection,
      last: last && Work.finish(Sort.positionOf(selection.sort, last))
    })
    for (const { expiresMs } of found) this.validUntil = Math.min(this.validUntil, expiresMs)
  }

  /** A read that counts or skips does not return those documents, so it lasts until any one expires. */
  addNextExpiry(stored: Collection, time: number): void {
    this.validUntil = Math.min(this.validUntil, nextExpiryMs(stored, time))
  }
}

/** Whether two runs have asked for the same ids and ranges, in the same order. What they found may differ. */
const haveSameReads = (a: ReadSet, b: ReadSet): boolean => {
  if (a.ids.size !== b.ids.size || a.ranges.length !== b.ranges.length) return false
  for (const [collection, ids] of a.ids) {
    const others = b.ids.get(collection)
    if (others?.size !== ids.size) return false
    for (const id of ids) if (!others.has(id)) return false
  }
  return a.ranges.every((range, at) => isSameRange(range, b.ranges[at]!))
}

const isSameRange = ({ collection, selection: a }: Range, other: Range): boolean => {
  const b = other.selection
  return (
    collection === other.collection &&
    a.filterText !== undefined &&
    a.filterText === b.filterText &&
    isSameSort(a.sort, b.sort) &&
    a.after?.id === b.after?.id &&
    equals(a.after?.values ?? null, b.after?.values ?? null)
  )
}

const isSameSort = (a: Sort.Sort, b: Sort.Sort): boolean =>
  a.idSign === b.idSign &&
  a.keys.length === b.keys.length &&
  a.keys.every(
    ({ path, sign }, at) => path.text === b.keys[at]!.path.text && sign === b.keys[at]!.sign
  )

interface IndexedRange<View> extends Range {
  readonly view: View
  /** Compiled when a change first needs it. */
  matcher?: Matcher.Matcher
}

interface Readers<View> {
  readonly byId: Map<string, Set<View>>
  readonly ranges: WatcherIndex<IndexedRange<View>>
}

/** Runs the `test` of one of the ranges of `view`, or answers true without it. */
export type Tester<View> = (view: View, test: () => Work.Work<boolean>) => Work.Work<boolean>

const touches = (range: IndexedRange<unknown>, stored: Stored): Work.Work<boolean> => {
  const { last, selection } = range
  const { after: cursor, filter, sort } = selection
  return Work.andThen(Matcher.test((range.matcher ??= Matcher.make(filter)), stored), (matches) => {
    if (!matches || !(last ?? cursor)) return matches
    return Work.andThen(
      Sort.positionOf(sort, stored),
      (position) =>
        (!cursor || Sort.compare(sort, position, cursor) > 0) &&
        (!last || Sort.compare(sort, position, last) <= 0)
    )
  })
}

export class ReadIndex<View> {
  readonly #collections = new Map<string, Readers<View>>()
  readonly #views = new Map<View, { reads: ReadSet; ranges: Array<IndexedRange<View>> }>()
  readonly #suspended = new Set<View>()
  readonly #expiring = new Map<View, number>()
  #earliestExpiry = Infinity

  views(): Iterable<View> {
    return Array.from(this.#views.keys()).filter((view) => !this.#suspended.has(view))
  }

  /**
   * Replaces what `view` has read. Most runs read what the previous run did, and then the entries stay, with their
   * compiled filters.
   */
  set(view: View, reads: ReadSet): void {
    const indexed = this.#views.get(view)
    if (indexed !== undefined && haveSameReads(indexed.reads, reads)) {
      this.#suspended.delete(view)
      for (const [at, range] of indexed.ranges.entries()) range.last = reads.ranges[at]!.last
    } else {
      this.delete(view)
      this.#add(view, reads)
    }
    if (reads.validUntil === Infinity) return void this.#expiring.delete(view)
    this.#expiring.set(view, reads.validUntil)
    this.#earliestExpiry = Math.min(this.#earliestExpiry, reads.validUntil)
  }

  /** No change finds `view` until the next `set`. */
  suspend(view: View): void {
    if (this.#views.has(view)) this.#suspended.add(view)
  }

  #add(view: View, reads: ReadSet): void {
    for (const [collection, ids] of reads.ids) {
      const { byId } = this.#readersOf(collection)
      for (const id of ids) {
        const views = byId.get(id)
        if (views === undefined) byId.set(id, new Set([view]))
        else views.add(view)
      }
    }
    const ranges = reads.ranges.map((range) => ({ ...range, view }))
    for (const range of ranges)
      this.#readersOf(range.collection).ranges.add(range, keysOf(range.selection.filter))
    this.#views.set(view, { reads, ranges })
  }

  delete(view: View): void {
    const indexed = this.#views.get(view)
    if (indexed === undefined) return
    this.#views.delete(view)
    this.#suspended.delete(view)
    this.#expiring.delete(view)
    for (const [collection, ids] of indexed.reads.ids) {
      const { byId } = this.#readersOf(collection)
      for (const id of ids) {
        const views = byId.get(id)!
        if (views.delete(view) && views.size === 0) byId.delete(id)
      }
    }
    for (const range of indexed.ranges) this.#readersOf(range.collection).ranges.delete(range)
    const names = [...indexed.reads.ids.keys(), ...indexed.ranges.map((each) => each.collection)]
    for (const name of names) {
      const { byId, ranges } = this.#readersOf(name)
      if (byId.size + ranges.size === 0) this.#collections.delete(name)
    }
  }

  /** Adds the views that `change` may alter to `stale`. */
  *collect(
    { after, before, collection, id }: Change,
    stale: Set<View>,
    tester: Tester<View>
  ): Work.Steps<void> {
    Work.spend(Work.entryCost)
    const readers = this.#collections.get(collection)
    if (readers === undefined) return
    const { byId, ranges } = readers
    for (const view of byId.get(id) ?? []) if (!this.#suspended.has(view)) stale.add(view)
    for (const stored of [before, after]) {
      if (stored === undefined || ranges.size === 0) continue
      for (const range of yield* Work.wait(ranges.candidates(stored))) {
        if (stale.has(range.view) || this.#suspended.has(range.view)) continue
        if (yield* Work.wait(tester(range.view, () => touches(range, stored))))
          stale.add(range.view)
      }
    }
  }

  hasExpired(time: number): boolean {
    return this.#earliestExpiry <= time
  }

  /** Adds the views that have read a document that has expired at `time` to `stale`. */
  collectExpired(time: number, stale: Set<View>): void {
    if (!this.hasExpired(time)) return
    this.#earliestExpiry = Infinity
    for (const [view, validUntil] of this.#expiring) {
      if (this.#suspended.has(view)) continue
      if (validUntil <= time) stale.add(view)
      else this.#earliestExpiry = Math.min(this.#earliestExpiry, validUntil)
    }
  }

  #readersOf(collection: string): Readers<View> {
    let readers = this.#collections.get(collection)
    if (readers === undefined) {
      readers = { byId: new Map(), ranges: new WatcherIndex() }
      this.#collections.set(collection, readers)
    }
    return readers
  }
}
