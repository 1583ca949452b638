/**
 * Keeps the pages that mutations have read valid across writes to their collection (PG89). The node records the latest
 * change of each key in such an index, and patches a cached page with those that lie in its range.
 */
import type { Entry } from "@distri/store/state/Base"
import * as KeyRange from "@distri/store/state/KeyRange"
import { byText, type Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Change } from "@distri/store/watch/Change"

/** The first entries of a scan. */
export interface CurrentPage {
  readonly entries: ReadonlyArray<Entry>
  /** The last key that the page covers, or undefined if it reaches the end of the range. */
  readonly last: string | undefined
  /** A version at which the page is right. */
  readonly version: number
}

interface Written {
  readonly version: number
  /** Undefined if the entry was removed. */
  readonly stored: Stored | undefined
}

/** A page may grow to this many entries, even if fewer were loaded. */
export const pageMin = 64
/** The deleted keys at the head of a queue would make each patch slower than the last. */
const visitedMax = 256
const keyBytes = 120

/** The keys of one index, or the ids of one collection, that have changed after a version. */
export class WrittenKeys {
  /** The option of the collection by which its documents expire. */
  readonly expires: string | undefined
  bytes = 0
  /** Whether a scan has used it since the last `forget`. */
  isUsed = true
  #since: number
  #latest: number
  #keys = Tree.empty<string, Written>(byText)
  readonly #edit = Tree.makeEdit()
  readonly #keysOf: (stored: Stored) => ReadonlyArray<string> | undefined

  /** `keysOf` returns undefined for a document that the index cannot hold, and so cannot have outlived. */
  constructor(
    keysOf: (stored: Stored) => ReadonlyArray<string> | undefined,
    expires: string | undefined,
    since: number
  ) {
    this.#keysOf = keysOf
    this.expires = expires
    this.#since = this.#latest = since
  }

  add({ after, before, index: version }: Change): void {
    this.#latest = version
    const keysOf = (stored: Stored | undefined) => (stored && this.#keysOf(stored)) ?? []
    for (const key of keysOf(before)) this.#set(key, { version, stored: undefined })
    for (const key of keysOf(after)) this.#set(key, { version, stored: after })
  }

  /** Frees the memory. Pages from before the latest change then load again. */
  forget(): void {
    this.#keys = Tree.empty(byText)
    this.#since = this.#latest
    this.bytes = 0
    this.isUsed = false
  }

  /** The page at `version`, which the node has seen. Undefined if only a load can tell. */
  patch(page: CurrentPage, range: KeyRange.KeyRange, reverse: boolean, version: number) {
    this.isUsed = true
    if (page.version < this.#since || page.version > version) return undefined
    if (page.version >= this.#latest) return page
    const within = KeyRange.within(coveredBy(page, range, reverse))
    const scan = Tree.scan(this.#keys, { within, reverse })
    const written = new Map<string, Stored | undefined>()
    for (let visited = 0; scan.next(); visited += 1) {
      if (visited === visitedMax) return void this.forget()
      if (scan.value.version > version) return undefined
      if (scan.value.version > page.version) written.set(scan.key, scan.value.stored)
    }
    if (written.size === 0) return page
    const all = page.entries
      .filter(([key]) => !written.has(key))
      .concat([...written].filter(([, stored]) => stored !== undefined))
      .toSorted(([a], [b]) => (a < b === reverse ? 1 : -1))
    const entries = all.slice(0, Math.max(pageMin, 2 * page.entries.length))
    const last = entries.length < all.length ? entries.at(-1)![0] : page.last
    return { entries, last, version } satisfies CurrentPage
  }

  #set(key: string, written: Written): void {
    this.bytes += bytesOf(key, written) - bytesOf(key, Tree.get(this.#keys, key))
    this.#keys = Tree.set(this.#keys, key, written, this.#edit)
  }
}

const bytesOf = (key: string, written: Written | undefined) =>
  written === undefined ? 0 : keyBytes + key.length + (written.stored?.footprint ?? 0)

const coveredBy = ({ last }: CurrentPage, range: KeyRange.KeyRange, reverse: boolean) =>
  last === undefined
    ? range
    : KeyRange.intersect(range, KeyRange.onwards(KeyRange.only(last), !reverse))

const recentMax = 4096

/** What a node remembers of the latest changes, within `maxBytes`. */
export class RecentChanges {
  /** By the numbers of a collection and of its table. */
  readonly #tables = new Map<number, Map<number, WrittenKeys>>()
  readonly #maxBytes: number
  #bytes = 0
  #ids: Array<readonly [version: number, id: string]> = []
  /** `#ids` has every change after this version. */
  #idsSince = Infinity

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  keysOf(collection: number, table: number): WrittenKeys | undefined {
    return this.#tables.get(collection)?.get(table)
  }

  follow(collection: number, table: number, keys: WrittenKeys): void {
    const tables = this.#tables.get(collection) ?? new Map<number, WrittenKeys>()
    drop(tables, table)
    this.#tables.set(collection, tables.set(table, keys))
  }

  /** `expires` is the option by which the change's documents expire, or null if that is uncertain. */
  add(collection: number, change: Change, expires: string | undefined | null): void {
    if (this.#ids.length === 0) this.#idsSince = change.index - 1
    if (this.#ids.push([change.index, change.id]) > recentMax) {
      this.#idsSince = this.#ids[recentMax / 2]![0]
      this.#ids = this.#ids.slice(recentMax / 2)
    }
    const tables = this.#tables.get(collection)
    if (tables === undefined) return
    for (const [table, keys] of tables) {
      this.#bytes -= keys.bytes
      if (keys.expires === expires) keys.add(change)
      else drop(tables, table)
      this.#bytes += keys.bytes
    }
    if (this.#bytes > this.#maxBytes) this.#shrink()
  }

  /** Whether no document with this id has changed after `version`, for certain. */
  isUnchanged(id: string, version: number): boolean {
    if (version < this.#idsSince) return false
    const last = this.#ids.findLast(([at, changed]) => at <= version || changed === id)
    return last === undefined || last[0] <= version
  }

  clear(): void {
    this.#tables.clear()
    this.#ids = []
    this.#idsSince = Infinity
    this.#bytes = 0
  }

  /** Forgets the largest records first, and stops following a table that has not been read since its last turn. */
  #shrink(): void {
    const all = [...this.#tables.values()].flatMap((tables) =>
      Array.from(tables, ([table, keys]) => ({ keys, table, tables }))
    )
    this.#bytes = all.reduce((sum, { keys }) => sum + keys.bytes, 0)
    for (const { keys, table, tables } of all.toSorted((a, b) => b.keys.bytes - a.keys.bytes)) {
      if (this.#bytes <= this.#maxBytes * 0.75) return
      this.#bytes -= keys.bytes
      if (keys.isUsed) keys.forget()
      else drop(tables, table)
    }
  }
}

/** Cached pages may still refer to the record. */
const drop = (tables: Map<number, WrittenKeys>, table: number) => {
  tables.get(table)?.forget()
  tables.delete(table)
}
