/**
 * The time by which finished work is dated and deleted: this node's clock, kept near log time, so that one wrong
 * clock deletes nothing early (WF94). Log time stands still between entries, but each runner renews a lease.
 */

const toleranceMs = 60_000

/** For a deletion. */
export const notAhead = (ownMs: number, logMs: number): number =>
  Math.min(ownMs, logMs + toleranceMs)

/** For the end of a run. */
export const notBehind = (ownMs: number, logMs: number): number =>
  Math.max(ownMs, logMs - toleranceMs)
