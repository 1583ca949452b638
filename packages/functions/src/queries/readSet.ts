/**
 * What the runs of live queries have read, indexed so that a change finds the results that it may alter.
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

interface IndexedRange<Key> extends Range {
  readonly key: Key
  /** Compiled when a change first needs it. */
  matcher?: Matcher.Matcher
}

interface Readers<Key> {
  readonly byId: Map<string, Set<Key>>
  readonly ranges: WatcherIndex<IndexedRange<Key>>
}

/** Runs the `test` of one of the ranges of `key`, or answers true without it. */
export type Tester<Key> = (key: Key, test: () => Work.Work<boolean>) => Work.Work<boolean>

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

/** A `Key` stands for one result. */
export class ReadIndex<Key> {
  readonly #collections = new Map<string, Readers<Key>>()
  readonly #entries = new Map<Key, { reads: ReadSet; ranges: Array<IndexedRange<Key>> }>()
  readonly #suspended = new Set<Key>()
  readonly #expiring = new Map<Key, number>()
  #earliestExpiry = Infinity

  keys(): Iterable<Key> {
    return Array.from(this.#entries.keys()).filter((key) => !this.#suspended.has(key))
  }

  /**
   * Replaces what `key` has read. Most runs read what the previous run did, and then the entries stay, with their
   * compiled filters.
   */
  set(key: Key, reads: ReadSet): void {
    const indexed = this.#entries.get(key)
    if (indexed !== undefined && haveSameReads(indexed.reads, reads)) {
      this.#suspended.delete(key)
      for (const [at, range] of indexed.ranges.entries()) range.last = reads.ranges[at]!.last
    } else {
      this.delete(key)
      this.#add(key, reads)
    }
    if (reads.validUntil === Infinity) return void this.#expiring.delete(key)
    this.#expiring.set(key, reads.validUntil)
    this.#earliestExpiry = Math.min(this.#earliestExpiry, reads.validUntil)
  }

  /** No change finds `key` until the next `set`. */
  suspend(key: Key): void {
    if (this.#entries.has(key)) this.#suspended.add(key)
  }

  #add(key: Key, reads: ReadSet): void {
    for (const [collection, ids] of reads.ids) {
      const { byId } = this.#readersOf(collection)
      for (const id of ids) {
        const keys = byId.get(id)
        if (keys === undefined) byId.set(id, new Set([key]))
        else keys.add(key)
      }
    }
    const ranges = reads.ranges.map((range) => ({ ...range, key }))
    for (const range of ranges)
      this.#readersOf(range.collection).ranges.add(range, keysOf(range.selection.filter))
    this.#entries.set(key, { reads, ranges })
  }

  delete(key: Key): void {
    const indexed = this.#entries.get(key)
    if (indexed === undefined) return
    this.#entries.delete(key)
    this.#suspended.delete(key)
    this.#expiring.delete(key)
    for (const [collection, ids] of indexed.reads.ids) {
      const { byId } = this.#readersOf(collection)
      for (const id of ids) {
        const keys = byId.get(id)!
        if (keys.delete(key) && keys.size === 0) byId.delete(id)
      }
    }
    for (const range of indexed.ranges) this.#readersOf(range.collection).ranges.delete(range)
    const names = [...indexed.reads.ids.keys(), ...indexed.ranges.map((each) => each.collection)]
    for (const name of names) {
      const { byId, ranges } = this.#readersOf(name)
      if (byId.size + ranges.size === 0) this.#collections.delete(name)
    }
  }

  /** Adds the results that `change` may alter to `stale`. */
  *collect(
    { after, before, collection, id }: Change,
    stale: Set<Key>,
    tester: Tester<Key>
  ): Work.Steps<void> {
    Work.spend(Work.entryCost)
    const readers = this.#collections.get(collection)
    if (readers === undefined) return
    const { byId, ranges } = readers
    for (const key of byId.get(id) ?? []) if (!this.#suspended.has(key)) stale.add(key)
    for (const stored of [before, after]) {
      if (stored === undefined || ranges.size === 0) continue
      for (const range of yield* Work.wait(ranges.candidates(stored))) {
        if (stale.has(range.key) || this.#suspended.has(range.key)) continue
        if (yield* Work.wait(tester(range.key, () => touches(range, stored)))) stale.add(range.key)
      }
    }
  }

  hasExpired(time: number): boolean {
    return this.#earliestExpiry <= time
  }

  /** Adds the results that have read a document that has expired at `time` to `stale`. */
  collectExpired(time: number, stale: Set<Key>): void {
    if (!this.hasExpired(time)) return
    this.#earliestExpiry = Infinity
    for (const [key, validUntil] of this.#expiring) {
      if (this.#suspended.has(key)) continue
      if (validUntil <= time) stale.add(key)
      else this.#earliestExpiry = Math.min(this.#earliestExpiry, validUntil)
    }
  }

  #readersOf(collection: string): Readers<Key> {
    let readers = this.#collections.get(collection)
    if (readers === undefined) {
      readers = { byId: new Map(), ranges: new WatcherIndex() }
      this.#collections.set(collection, readers)
    }
    return readers
  }
}
