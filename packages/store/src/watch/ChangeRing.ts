/**
 * Buffers a node's most recent changes for all of its watchers.
 *
 * A watcher is only a position in the ring, so a stalled watcher costs nothing. When the ring is full it
 * evicts the oldest changes, and a watcher that has not read those of its collection gets `Forgotten` from
 * `WatchFilter.read`. Eviction can stop in the middle of a log entry, because one command can make more
 * changes than fit.
 *
 * Changes reference immutable documents, so the ring copies nothing. The ring is not replicated: after a
 * node loads a snapshot, its ring starts at the snapshot's index.
 */
import { invariant } from "../invariant.ts"
import type { State } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import { start as logStart, type LogIndex } from "../value/LogIndex.ts"
import type { Change, Dropped } from "./Change.ts"
import * as WatchPosition from "./WatchPosition.ts"

/** @category configuration */
export interface RingLimits {
  /** Default 100,000. */
  readonly changesMax: number
  /** The JSON size of the documents before and after each change, in total. Default 64 MiB. */
  readonly bytesMax: number
  /** The estimated heap bytes of the changes and their documents. Default: no limit. */
  readonly footprintMax?: number | undefined
}

/** @category configuration */
export const defaultLimits: RingLimits = { changesMax: 100_000, bytesMax: 64 * 1024 * 1024 }

/** @category models */
export class ChangeRing {
  readonly #limits: RingLimits
  /** A queue that does not wrap around. Its first `#evictedSlots` slots are empty, until a compaction. */
  #changes: Array<Change | Dropped | undefined> = []
  #evictedSlots = 0
  #bytes = 0
  #footprint = 0
  #oldest = WatchPosition.after(logStart)
  #end = WatchPosition.after(logStart)
  /** By collection, the position after its last change that the ring lacks. */
  #oldestByCollection = new Map<string, WatchPosition.WatchPosition>()
  /** The same for any other collection. */
  #oldestOfOthers = this.#oldest

  constructor(limits: RingLimits = defaultLimits) {
    this.#limits = limits
  }

  /** The number of buffered changes. */
  get length(): number {
    return this.#changes.length - this.#evictedSlots
  }

  /** The JSON size of the buffered documents. */
  get bytes(): number {
    return this.#bytes
  }

  /** The ring holds every change from this position on. */
  get oldest(): WatchPosition.WatchPosition {
    return this.#oldest
  }

  /** The ring holds every change of an existing collection from this position on, at most `oldest`. */
  oldestOf(collection: string): WatchPosition.WatchPosition {
    return this.#oldestByCollection.get(collection) ?? this.#oldestOfOthers
  }

  /** The position after the last pushed entry. */
  get end(): WatchPosition.WatchPosition {
    return this.#end
  }

  /** Appends all changes of the entry at `index`, in order. */
  push(index: LogIndex, changes: ReadonlyArray<Change | Dropped>): void {
    invariant(index >= this.#end.index, "ST16: changes are remembered in the order of the log")
    for (const change of changes) {
      this.#changes.push(change)
      this.#bytes += bytesOf(change)
      this.#footprint += footprintOf(change)
    }
    this.#end = WatchPosition.after(index)
    const { bytesMax, changesMax, footprintMax = Infinity } = this.#limits
    while (
      this.length > 0 &&
      (this.length > changesMax || this.#bytes > bytesMax || this.#footprint > footprintMax)
    )
      this.#evict()
    if (this.#evictedSlots > compactionThreshold && this.#evictedSlots > this.length) {
      this.#changes = this.#changes.slice(this.#evictedSlots)
      this.#evictedSlots = 0
    }
  }

  /**
   * Empties the ring and restarts it after `index`, for when a snapshot has skipped entries. The snapshot's
   * `collections` tell it since when each has been unchanged.
   */
  reset(index: LogIndex, collections?: State["collections"]): void {
    this.#changes = []
    this.#evictedSlots = 0
    this.#bytes = 0
    this.#footprint = 0
    this.#end = WatchPosition.after(index)
    this.#oldest = this.#end
    this.#oldestOfOthers = this.#end
    this.#oldestByCollection.clear()
    for (const [name, { version }] of collections === undefined ? [] : Tree.entries(collections))
      this.#oldestByCollection.set(name, WatchPosition.after(version))
  }

  /** Returns the offset of the first change at or after `position`. The oldest change has offset 0. */
  find(position: WatchPosition.WatchPosition): number {
    let low = 0
    let high = this.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (WatchPosition.isBefore(this.at(middle), position)) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Returns the change at an offset below `length`. Offsets are valid until the next `push` or `reset`. */
  at(offset: number): Change | Dropped {
    return this.#changes[this.#evictedSlots + offset]!
  }

  #evict(): void {
    const change = this.at(0)
    this.#changes[this.#evictedSlots] = undefined
    this.#evictedSlots += 1
    this.#bytes -= bytesOf(change)
    this.#footprint -= footprintOf(change)
    // `op` numbers the changes within one log entry.
    this.#oldest = { index: change.index, op: change.op + 1 }
    if (change.kind === "dropped") this.#oldestByCollection.delete(change.collection)
    else this.#oldestByCollection.set(change.collection, this.#oldest)
  }
}

/** The number of evicted slots above which the array may be compacted. */
const compactionThreshold = 1024

const bytesOf = (change: Change | Dropped) =>
  change.kind === "dropped" ? 0 : (change.before?.bytes ?? 0) + (change.after?.bytes ?? 0)

/** The estimated heap bytes of a change without its documents. */
const changeOverheadBytes = 100

/**
 * Counts only the larger of the two documents, whereas `bytesOf` counts both: consecutive changes of a
 * document share one, as the `after` of the first and the `before` of the second.
 */
const footprintOf = (change: Change | Dropped) =>
  changeOverheadBytes +
  (change.kind === "dropped"
    ? 0
    : Math.max(change.before?.footprint ?? 0, change.after?.footprint ?? 0))
