/**
 * Shrinks a failing case to the parts that the failure needs, by greedy delta debugging (Zeller and
 * Hildebrandt 2002). It removes halves, then quarters, and so on down to single items, and keeps each removal
 * after which the case still violates the same rule.
 *
 * A case shrinks along axes, in the given order: first the fault list, because most faults are irrelevant,
 * then nodes, clients and operations. Shrinking one axis may allow another to shrink, so passes repeat until
 * one removes nothing.
 *
 * **Gotcha**: `breaks` must depend only on the case. If the parts of a case share a random stream, removing
 * one part changes the whole run.
 */

/** Returns a smaller case that still fails, or the same object if there is none. */
export type Axis<Case> = (failing: Case, breaks: (candidate: Case) => boolean) => Case

/** The smallest failing case found, and the number of candidates run. */
export interface Shrunk<Case> {
  readonly smallest: Case
  readonly runs: number
}

/** An axis that removes items from a list. */
export const items =
  <Case, Item>(
    get: (from: Case) => ReadonlyArray<Item>,
    set: (from: Case, items: ReadonlyArray<Item>) => Case
  ): Axis<Case> =>
  (failing, breaks) => {
    let smallest = failing
    for (let chunk = get(failing).length; chunk >= 1; chunk = Math.floor(chunk / 2)) {
      for (let from = 0; from < get(smallest).length;) {
        const without = set(smallest, get(smallest).toSpliced(from, chunk))
        if (breaks(without)) smallest = without
        else from += chunk
      }
    }
    return smallest
  }

/** An axis that lowers a number: it tries `least` first, then ever smaller steps. */
export const count =
  <Case>(
    get: (from: Case) => number,
    set: (from: Case, count: number) => Case,
    least: number
  ): Axis<Case> =>
  (failing, breaks) => {
    let smallest = failing
    for (let step = get(failing) - least; step >= 1;) {
      const lower = set(smallest, get(smallest) - step)
      if (breaks(lower)) {
        smallest = lower
        step = Math.min(step, get(smallest) - least)
      } else step = Math.floor(step / 2)
    }
    return smallest
  }

/**
 * Shrinks `failing` until no axis can shrink it further. After `runsMax` runs, returns the smallest case so
 * far.
 */
export const shrink = <Case>(
  failing: Case,
  axes: ReadonlyArray<Axis<Case>>,
  breaks: (candidate: Case) => boolean,
  runsMax: number
): Shrunk<Case> => {
  let runs = 0
  const counted = (candidate: Case): boolean => {
    if (runs >= runsMax) return false
    runs++
    return breaks(candidate)
  }
  let smallest = failing
  let before: Case
  do {
    before = smallest
    for (const axis of axes) smallest = axis(smallest, counted)
  } while (smallest !== before)
  return { smallest, runs }
}
