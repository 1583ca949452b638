/**
 * Finds the views of live queries that the database's changes have made stale (FN8).
 *
 * A run that ends after later changes were checked is *late*. So changes are kept until the oldest run has
 * ended, and checked again against what the late runs have read.
 */
import type { State } from "@distri/store/state/State"
import type { Change, Dropped } from "@distri/store/watch/Change"
import * as Work from "@distri/store/Work"
import { ReadIndex, type ReadSet, type Tester } from "../queries/readSet.ts"

const farBehindChanges = 100

export class StaleViews<View> {
  readonly #changesMax: number
  readonly #index = new ReadIndex<View>()
  readonly #late = new Map<View, { readonly version: number; readonly reads: ReadSet }>()
  /** In the order of the log. */
  #changes: Array<Change> = []
  /** The views in `#index` hold at this version. */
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

  /** Records what the latest run of `view` has read. Not allowed while `check` is paused. */
  set(view: View, version: number, reads: ReadSet): void {
    if (version === this.#checked) this.#index.set(view, reads)
    else this.#late.set(view, { version, reads })
  }

  /** Ignores a stale view until its next `set`. */
  suspend(view: View): void {
    this.#index.suspend(view)
    this.#late.delete(view)
  }

  delete(view: View): void {
    this.#index.delete(view)
    this.#late.delete(view)
  }

  /** Whether `check` may find something. */
  isDue({ time }: State): boolean {
    const newest = this.#changes.at(-1)?.index ?? this.#lostThrough
    return newest > this.#checked || this.#late.size > 0 || this.#index.hasExpired(time)
  }

  /** A late view that has missed many changes, if there is one. */
  farBehind(): View | undefined {
    const version = this.#changes.at(-farBehindChanges)?.index ?? -Infinity
    for (const [view, run] of this.#late) if (run.version < version) return view
    return undefined
  }

  /** Returns the views that may not hold in `state`. `oldestRun`: of the runs that have not ended. */
  *check(
    { index: version, time }: State,
    oldestRun: number,
    tester: Tester<View>
  ): Work.Steps<Set<View>> {
    const stale = new Set<View>()
    yield* this.#collect(this.#index, this.#checked, version, stale, tester)
    const late = Array.from(this.#late).toSorted(([, a], [, b]) => a.version - b.version)
    const lateIndex = new ReadIndex<View>()
    for (const [at, [view, run]] of late.entries()) {
      lateIndex.set(view, run.reads)
      yield* this.#collect(
        lateIndex,
        run.version,
        late[at + 1]?.[1].version ?? version,
        stale,
        tester
      )
    }
    // After the last pause, during which changes may have been lost.
    if (this.#checked < this.#lostThrough) for (const view of this.#index.views()) stale.add(view)
    for (const [view, run] of this.#late)
      if (run.version < this.#lostThrough) stale.add(view)
      else if (!stale.has(view)) this.#index.set(view, run.reads)
    this.#late.clear()
    this.#index.collectExpired(time, stale)
    this.#checked = version
    this.#changes.splice(0, firstAfter(this.#changes, Math.min(oldestRun, version)))
    return stale
  }

  *#collect(
    index: ReadIndex<View>,
    after: number,
    through: number,
    stale: Set<View>,
    tester: Tester<View>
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
