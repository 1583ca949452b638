/**
 * Shrinks a failing case (the options of a simulated run) to the parts that the failure needs, by greedy
 * delta debugging (Zeller and Hildebrandt 2002). It removes a whole list, then halves, and so on down to
 * single items, and keeps each removal after which the case still fails.
 *
 * A shrinker is one way to make a case smaller, such as fewer faults or fewer clients. Shrinkers are tried in
 * the given order. One may enable another, so passes repeat until one removes nothing.
 *
 * **Gotcha**: `stillFails` must depend only on the case. If the parts of a case share a random stream,
 * removing one part changes the whole run.
 */
import * as Effect from "effect/Effect"

/** Returns a smaller case that still fails, or the same object if there is none. */
export type Shrinker<Case> = (
  failing: Case,
  stillFails: (candidate: Case) => Effect.Effect<boolean>
) => Effect.Effect<Case>

/** The smallest failing case found, and the number of candidates run. */
export interface ShrinkResult<Case> {
  readonly smallest: Case
  readonly runs: number
}

/** A shrinker that removes items from a list. */
export const listShrinker = <Case, Item>(
  get: (testCase: Case) => ReadonlyArray<Item>,
  set: (testCase: Case, list: ReadonlyArray<Item>) => Case
): Shrinker<Case> =>
  Effect.fnUntraced(function* (failing, stillFails) {
    let smallest = failing
    for (
      let chunkSize = get(failing).length;
      chunkSize >= 1;
      chunkSize = Math.floor(chunkSize / 2)
    ) {
      for (let start = 0; start < get(smallest).length;) {
        const candidate = set(smallest, get(smallest).toSpliced(start, chunkSize))
        if (yield* stillFails(candidate)) smallest = candidate
        else start += chunkSize
      }
    }
    return smallest
  })

/** A shrinker that lowers a number: it tries `minimum` first, then ever smaller steps. */
export const numberShrinker = <Case>(
  get: (testCase: Case) => number,
  set: (testCase: Case, value: number) => Case,
  minimum: number
): Shrinker<Case> =>
  Effect.fnUntraced(function* (failing, stillFails) {
    let smallest = failing
    for (let step = get(failing) - minimum; step >= 1;) {
      const candidate = set(smallest, get(smallest) - step)
      if (yield* stillFails(candidate)) {
        smallest = candidate
        step = Math.min(step, get(smallest) - minimum)
      } else step = Math.floor(step / 2)
    }
    return smallest
  })

/**
 * Shrinks `failing` until no shrinker makes progress. After `runsMax` runs, returns the smallest case so
 * far.
 */
export const shrink = Effect.fnUntraced(function* <Case>(
  failing: Case,
  shrinkers: ReadonlyArray<Shrinker<Case>>,
  stillFails: (candidate: Case) => Effect.Effect<boolean>,
  runsMax: number
): Effect.fn.Return<ShrinkResult<Case>> {
  let runs = 0
  const stillFailsWithinBudget = (candidate: Case) =>
    Effect.suspend(() => {
      if (runs >= runsMax) return Effect.succeed(false)
      runs++
      return stillFails(candidate)
    })
  let smallest = failing
  let previous: Case
  do {
    previous = smallest
    for (const shrinker of shrinkers) smallest = yield* shrinker(smallest, stillFailsWithinBudget)
  } while (smallest !== previous)
  return { smallest, runs }
})
