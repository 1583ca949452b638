/**
 * Shrinks a failing case (the options of a simulated run) to the parts that the failure needs, by greedy
 * delta debugging (Zeller and Hildebrandt 2002). It removes halves, then quarters, and so on down to single
 * items, and keeps each removal after which the case still violates the same rule.
 *
 * An axis is one way to make a case smaller, such as fewer faults or fewer clients. Axes are tried in the
 * given order. Shrinking one axis may allow another to shrink, so passes repeat until one removes nothing.
 *
 * **Gotcha**: `stillFails` must depend only on the case. If the parts of a case share a random stream,
 * removing one part changes the whole run.
 */

/** Returns a smaller case that still fails, or the same object if there is none. */
export type Axis<Case> = (failing: Case, stillFails: (candidate: Case) => boolean) => Case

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
  (failing, stillFails) => {
    let smallest = failing
    for (let chunk = get(failing).length; chunk >= 1; chunk = Math.floor(chunk / 2)) {
      for (let from = 0; from < get(smallest).length;) {
        const without = set(smallest, get(smallest).toSpliced(from, chunk))
        if (stillFails(without)) smallest = without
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
  (failing, stillFails) => {
    let smallest = failing
    for (let step = get(failing) - least; step >= 1;) {
      const lower = set(smallest, get(smallest) - step)
      if (stillFails(lower)) {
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
  stillFails: (candidate: Case) => boolean,
  runsMax: number
): Shrunk<Case> => {
  let runs = 0
  const stillFailsWithinBudget = (candidate: Case): boolean => {
    if (runs >= runsMax) return false
    runs++
    return stillFails(candidate)
  }
  let smallest = failing
  let before: Case
  do {
    before = smallest
    for (const axis of axes) smallest = axis(smallest, stillFailsWithinBudget)
  } while (smallest !== before)
  return { smallest, runs }
}
