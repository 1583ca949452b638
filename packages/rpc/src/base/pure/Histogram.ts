/**
 * Estimates percentiles of durations in constant memory.
 *
 * Each bucket is 8 % wider than the previous one, so an estimate is at most 8 % too high. The range starts
 * at 0.01 ms and covers more than a week. Durations outside it are clamped.
 */
export interface Histogram {
  readonly counts: Float64Array
  /** The number of recorded durations. */
  total: number
  sumMs: number
  minMs: number
  maxMs: number
}

const smallestMs = 0.01
/**
 * Chosen so that each bucket boundary of the metrics in `Instruments.ts` (1, 2.5 and 5 times a power of ten)
 * is within 0.5 % of a boundary here.
 */
const bucketsPerDecade = 30
const decadeCount = 11
const bucketCount = decadeCount * bucketsPerDecade

/** The position of `ms` on the scale of buckets. Bucket `n` holds positions above `n - 1`, up to `n`. */
const positionOf = (ms: number) => Math.log10(Math.max(ms / smallestMs, 1)) * bucketsPerDecade

export const make = (): Histogram => ({
  counts: new Float64Array(bucketCount),
  total: 0,
  sumMs: 0,
  minMs: Infinity,
  maxMs: 0
})

export const record = (self: Histogram, ms: number): void => {
  const bucket = Math.min(Math.ceil(positionOf(ms)), bucketCount - 1)
  self.counts[bucket] = self.counts[bucket]! + 1
  self.total++
  self.sumMs += ms
  if (ms < self.minMs) self.minMs = ms
  if (ms > self.maxMs) self.maxMs = ms
}

/** The number of durations up to the bucket boundary that is nearest to `ms`. */
export const countUpTo = ({ counts }: Histogram, ms: number): number =>
  counts.subarray(0, Math.round(positionOf(ms)) + 1).reduce((sum, count) => sum + count, 0)

/** The duration at `quantile` (0 to 1) of all `histograms` together, in ms. 0 if nothing was recorded. */
export const percentile = (histograms: ReadonlyArray<Histogram>, quantile: number): number => {
  let remaining = Math.ceil(histograms.reduce((sum, { total }) => sum + total, 0) * quantile)
  if (remaining === 0) return 0
  let bucket = 0
  for (; bucket < bucketCount - 1; bucket++) {
    for (const { counts } of histograms) remaining -= counts[bucket]!
    if (remaining <= 0) break
  }
  return smallestMs * 10 ** (bucket / bucketsPerDecade)
}

/** A sliding-window histogram: the durations of the current and the previous window of 30 s. */
export interface Sliding {
  /** The number of the current window: the time divided by `windowMs`. */
  window: number
  histograms: readonly [current: Histogram, previous: Histogram]
}

const windowMs = 30_000

export const makeSliding = (): Sliding => ({ window: 0, histograms: [make(), make()] })

/** Drops the windows that are too old at `nowMs`, and returns the others. */
export const slide = (self: Sliding, nowMs: number): Sliding["histograms"] => {
  const window = Math.floor(nowMs / windowMs)
  if (window > self.window) {
    self.histograms = [make(), window === self.window + 1 ? self.histograms[0] : make()]
    self.window = window
  }
  return self.histograms
}
