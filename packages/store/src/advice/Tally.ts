/**
 * Measures how many documents a read examines.
 *
 * Scans add to one running tally, and `measure` swaps in its own for each step of its work. A step runs
 * without interruption, so reads that take turns are not charged for each other, and no scan needs a parameter.
 */
import * as Work from "../Work.ts"

/** @category models */
export interface Tally {
  /** The documents that were taken from the collection or from an index. */
  readonly examined: number
  /** Those of them that passed the filter. */
  readonly matched: number
}

// A loop that examines documents outside `Matches` must add to `running`, or slow queries go undetected.
/** The tally that scans add to. @category models */
export const running = { examined: 0, matched: 0 }

/** A read that examines fewer documents is never slow. @category configuration */
export const examinedMin = 1000

/** A slow read examines more than this many documents for each result. */
const examinedPerResultMax = 20

/** Whether a read has examined far more than it has returned (DB45). @category predicates */
export const isSlow = (examined: number, returned: number): boolean =>
  examined >= examinedMin && examined > examinedPerResultMax * returned

/**
 * Runs work, and at its end calls `onLarge` if it has examined at least `largeFrom` documents. What an inner
 * `measure` has counted does not count again.
 *
 * @category running
 */
export const measure = <A>(
  run: () => Work.Work<A>,
  onLarge: (result: A, tally: Tally) => void,
  largeFrom = examinedMin,
  examinedBefore = 0,
  matchedBefore = 0
): Work.Work<A> => {
  const { examined: outerExamined, matched: outerMatched } = running
  running.examined = examinedBefore
  running.matched = matchedBefore
  const work = run()
  const { examined, matched } = running
  running.examined = outerExamined
  running.matched = outerMatched
  if (Work.isPaused(work))
    return new Work.Paused(() => measure(work.resume, onLarge, largeFrom, examined, matched))
  if (examined >= largeFrom) onLarge(work, { examined, matched })
  return work
}
