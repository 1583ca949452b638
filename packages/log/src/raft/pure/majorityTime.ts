/**
 * Decides what time it is from the clocks of the voters, so that a minority of wrong clocks has no effect (RL24).
 *
 * A majority has reached `earliestMs`, and a majority has not passed `latestMs`. If all voters have reported, both are
 * the median. Between them nobody can tell who is right, and log time follows the elapsed time.
 */

/** Clocks that differ by less agree. This exceeds the age of a running node's report. */
export const toleranceMs = 60_000

export interface MajorityTime {
  readonly timeMs: number
  /** Of this node's clock. `unknown`: fewer than a majority have reported. */
  readonly verdict: "confirmed" | "disputed" | "unknown"
}

/** `others`: for each other voter, a time that its clock has reached. `expectedMs`: log time plus the elapsed time. */
export const majorityTime = (
  ownMs: number,
  others: ReadonlyArray<number | undefined>,
  expectedMs: number
): MajorityTime => {
  const majority = Math.floor((others.length + 1) / 2) + 1
  const known = [ownMs, ...others.filter((ms) => ms !== undefined)].toSorted((a, b) => a - b)
  if (known.length < majority) {
    // A new cloud has no log time yet.
    const isPlausible = expectedMs === 0 || agree(ownMs, expectedMs)
    return { timeMs: isPlausible ? ownMs : expectedMs, verdict: "unknown" }
  }
  const [earliestMs, latestMs] = [known.at(-majority)!, known[majority - 1]!]
  if (agree(ownMs, earliestMs) && agree(ownMs, latestMs))
    return { timeMs: ownMs, verdict: "confirmed" }
  const timeMs = Math.min(Math.max(expectedMs, earliestMs), latestMs + toleranceMs)
  return { timeMs, verdict: "disputed" }
}

export const agree = (oneMs: number, otherMs: number): boolean =>
  Math.abs(oneMs - otherMs) < toleranceMs
