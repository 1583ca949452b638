/**
 * Finds the results that the database's changes have made stale (FN8), by looking up each change in an index of what
 * their runs have read. It knows nothing of subscribers, or of the time that this takes.
 *
 * A run that ends after later changes were checked is *late*. So changes are kept until the oldest run has ended, and
 * checked again against what the late runs have read.
 *
 * ```
 *  changes:  ──5───6───7───8───9──▶      a late run of version 5 is checked against 6 to 9,
 *              ▲       ▲       ▲         all other results against 8 and 9
 *          late run  checked  state
 * ```
 */
import type { State } from "@distri/store/state/State"
import type { Change, Dropped } from "@distri/store/watch/Change"
import * as Work from "@distri/store/Work"
import { ReadIndex, type ReadSet, type Tester } from "../../queries/readSet.ts"

const farBehindChanges = 100

export class Invalidator<Key> {
  readonly #changesMax: number
  readonly #index = new ReadIndex<Key>()
  readonly #late = new Map<Key, { readonly version: number; readonly reads: ReadSet }>()
  /** In the order of the log. */
  #changes: Array<Change> = []
  /** The results in `#index` hold at this version. */
  #checked = 0
  /** Changes up to this version are unknown, so every run of an earlier version counts as stale. */
  #lostThrough = 0

  constructor(changesMax: number) {
    this.#changesMax = changesMax
  }

  push(version: number, changes: ReadonlyArray<Change | Dropped>): void {
    for (const change of changes) {
      if (change.kind === "dropped" || this.#changes.length >= this.#changesMax)
        return this.reset(version)
      this.#changes.push(change)
    }
  }

  reset(version: number): void {
    this.#lostThrough = version
    if (this.#changes.length > 0) this.#changes = []
  }

  /** Records what the latest run of `key` has read. Not allowed while `findStale` is paused. */
  set(key: Key, version: number, reads: ReadSet): void {
    if (version === this.#checked) this.#index.set(key, reads)
    else this.#late.set(key, { version, reads })
  }

  /** Ignores a stale result until its next `set`. */
  suspend(key: Key): void {
    this.#index.suspend(key)
    this.#late.delete(key)
  }

  delete(key: Key): void {
    this.#index.delete(key)
    this.#late.delete(key)
  }

  /** Whether `findStale` may find something. */
  isDue({ time }: State): boolean {
    const newest = this.#changes.at(-1)?.index ?? this.#lostThrough
    return newest > this.#checked || this.#late.size > 0 || this.#index.hasExpired(time)
  }

  /** A late result that has missed many changes, if there is one. */
  farBehind(): Key | undefined {
    const version = this.#changes.at(-farBehindChanges)?.index ?? -Infinity
    for (const [key, run] of this.#late) if (run.version < version) return key
    return undefined
  }

  /** Returns the results that may not hold in `state`. `oldestRun`: of the runs that have not ended. */
  *findStale(
    { index: version, time }: State,
    oldestRun: number,
    tester: Tester<Key>
  ): Work.Steps<Set<Key>> {
    const stale = new Set<Key>()
    yield* this.#collect(this.#index, this.#checked, version, stale, tester)
    const late = Array.from(this.#late).toSorted(([, a], [, b]) => a.version - b.version)
    const lateIndex = new ReadIndex<Key>()
    for (const [at, [key, run]] of late.entries()) {
      lateIndex.set(key, run.reads)
      yield* this.#collect(
        lateIndex,
        run.version,
        late[at + 1]?.[1].version ?? version,
        stale,
        tester
      )
    }
    // After the last pause, during which changes may have been lost.
    if (this.#checked < this.#lostThrough) for (const key of this.#index.keys()) stale.add(key)
    for (const [key, run] of this.#late)
      if (run.version < this.#lostThrough) stale.add(key)
      else if (!stale.has(key)) this.#index.set(key, run.reads)
    this.#late.clear()
    this.#index.collectExpired(time, stale)
    this.#checked = version
    this.#changes.splice(0, firstAfter(this.#changes, Math.min(oldestRun, version)))
    return stale
  }

  *#collect(
    index: ReadIndex<Key>,
    after: number,
    through: number,
    stale: Set<Key>,
    tester: Tester<Key>
  ) {
    const changes = this.#changes
    for (let at = firstAfter(changes, after); (changes[at]?.index ?? Infinity) <= through; at++) {
      yield* index.collect(changes[at]!, stale, tester)
      if (Work.shouldYield()) yield
    }
  }
}

const firstAfter = (changes: ReadonlyArray<Change>, version: number): number => {
  let [low, high] = [0, changes.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (changes[middle]!.index > version) high = middle
    else low = middle + 1
  }
  return low
}
