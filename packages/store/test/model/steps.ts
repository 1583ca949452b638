import * as Work from "../../src/Work.ts"

/** Runs work in steps of `cost`: by default it pauses wherever it can. `between` runs in each pause. */
export const inSteps = <A>(begin: () => Work.Work<A>, cost = 1, between = () => {}) => {
  let result = Work.step(begin, cost)
  let pauses = 0
  for (; Work.isPaused(result); pauses += 1) {
    between()
    result = Work.step(result.resume, cost)
  }
  return { result, pauses }
}
