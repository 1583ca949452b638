/** The second half of a merge sort, with pauses (see `Work.ts`). */
import * as Work from "../Work.ts"

/** Merges `runs`, which are at least one, and each sorted by `keyOf`. @category combinators */
export function* mergeRuns<A>(
  runs: ReadonlyArray<ReadonlyArray<A>>,
  keyOf: (item: A) => string
): Work.Steps<ReadonlyArray<A>> {
  if (runs.length === 1) return runs[0]!
  const left = yield* mergeRuns(runs.slice(0, runs.length >>> 1), keyOf)
  const right = yield* mergeRuns(runs.slice(runs.length >>> 1), keyOf)
  const all = left.concat(right)
  // Once `left` is used up, the rest of `right` is already in place.
  for (let l = 0, r = 0, at = 0; l < left.length; at += 1) {
    const item = r < right.length && keyOf(right[r]!) < keyOf(left[l]!) ? right[r++]! : left[l++]!
    all[at] = item
    Work.spend(keyOf(item).length)
    if (Work.shouldYield()) yield
  }
  return all
}
