/**
 * Limits the starts of jobs in every period of a given length (WF96): a sliding window log.
 *
 * The log can record only claims, and a job starts a little after its claim. So each claim names a _start window_. Its
 * worker starts a job within that time or not at all, and the job counts until one period after the window's end.
 */

export interface Rate {
  readonly jobs: number
  readonly perMs: number
}

/** The entry with the log time `at` has claimed `count` jobs. */
export type Claim = readonly [at: number, count: number, windowMs: number]

/** The time that has passed, at least, since the entry with the log time `at`. */
export type AgeOf = (at: number) => number

export interface Room {
  /** How many jobs may be claimed now. */
  readonly jobs: number
  /** If none: how long until one may. */
  readonly waitMs: number
}

/** The clocks of the worker and of the next claim each round down. */
const roundingMs = 2
/** The history has about so many entries for each rate. A merged claim counts for up to one such part too long. */
const bucketsPerPeriod = 32

const leftMsOf = ({ perMs }: Rate, [at, , windowMs]: Claim, ageOf: AgeOf) =>
  windowMs + perMs + roundingMs - ageOf(at)

export const roomOf = (
  rates: ReadonlyArray<Rate>,
  history: ReadonlyArray<Claim>,
  ageOf: AgeOf
): Room => {
  let [jobs, waitMs] = [Infinity, 0]
  for (const rate of rates) {
    const counted = history
      .map((claim) => ({ count: claim[1], leftMs: leftMsOf(rate, claim, ageOf) }))
      .filter(({ leftMs }) => leftMs > 0)
      .toSorted((one, other) => other.leftMs - one.leftMs)
    let free = rate.jobs
    for (const { count, leftMs } of counted) {
      free -= count
      if (free > 0) continue
      waitMs = Math.max(waitMs, leftMs)
      break
    }
    jobs = Math.min(jobs, Math.max(0, free))
  }
  return { jobs, waitMs }
}

/** Drops the claims that no rate counts any more, and merges neighbours. No claim ends earlier by that. */
export const compact = (
  rates: ReadonlyArray<Rate>,
  history: ReadonlyArray<Claim>,
  ageOf: AgeOf
): ReadonlyArray<Claim> => {
  const kept: Array<Claim> = []
  for (const claim of history) {
    const counting = rates.filter((rate) => leftMsOf(rate, claim, ageOf) > 0)
    if (counting.length === 0 || claim[1] === 0) continue
    const bucketMs = Math.min(...counting.map(({ perMs }) => perMs)) / bucketsPerPeriod
    const [at, count, windowMs] = claim
    const last = kept.at(-1)
    if (last === undefined || Math.floor(last[0] / bucketMs) !== Math.floor(at / bucketMs))
      kept.push(claim)
    else kept[kept.length - 1] = [at, last[1] + count, Math.max(last[2], windowMs)]
  }
  return kept
}

/**
 * Takes one job off the claim with the log time `at`. `compact` may have merged that claim into a later one, but must
 * not have dropped it.
 */
export const refund = (
  history: ReadonlyArray<Claim>,
  at: number,
  windowMs: number
): ReadonlyArray<Claim> => {
  const own = history.findIndex((claim) => claim[0] === at && claim[2] === windowMs && claim[1] > 0)
  const index = own >= 0 ? own : history.findIndex((claim) => claim[0] >= at && claim[1] > 0)
  return history.map((claim, each) => (each === index ? [claim[0], claim[1] - 1, claim[2]] : claim))
}

const windowMaxMs = 10_000

/** A longer window lowers the rate. A shorter one is missed more often, which wastes a claim. */
export class StartWindow {
  private readonly minMs: number
  ms: number

  constructor(rates: ReadonlyArray<Rate>) {
    const perMs = Math.min(...rates.map((rate) => rate.perMs))
    this.minMs = Math.ceil(Math.min(Math.max(Math.min(perMs / 10, 100), perMs / 100), windowMaxMs))
    this.ms = this.minMs
  }

  /** Whether a job may start `delayMs` after its claim was sent with `windowMs`. Adapts to the commit latency. */
  admits(delayMs: number, windowMs: number): boolean {
    if (delayMs > windowMs) this.ms = Math.min(Math.max(this.ms, 2 * windowMs), windowMaxMs)
    else if (delayMs < windowMs / 4)
      this.ms = Math.max(Math.min(this.ms, Math.ceil(windowMs / 2)), this.minMs)
    return delayMs <= windowMs
  }
}
