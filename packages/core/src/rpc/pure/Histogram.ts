/**
 * Estimates percentiles of durations in constant memory.
 *
 * Each bucket is 10 % wider than the previous one, so an estimate is at most 10 % too high. The range starts
 * at 0.01 ms and covers more than a week. Durations outside it are clamped.
 */
export interface Histogram {
  readonly counts: Float64Array
  total: number
}

const smallestMs = 0.01
const logGrowthFactor = Math.log(1.1)
const bucketCount = 272

export const make = (): Histogram => ({ counts: new Float64Array(bucketCount), total: 0 })

export const record = (self: Histogram, ms: number): void => {
  const at = Math.ceil(Math.log(Math.max(ms, smallestMs) / smallestMs) / logGrowthFactor)
  const bucket = Math.min(at, bucketCount - 1)
  self.counts[bucket] = self.counts[bucket]! + 1
  self.total++
}

/** The duration at `quantile` (0 to 1), in ms. Returns 0 if nothing was recorded. */
export const percentile = (self: Histogram, quantile: number): number => {
  let remaining = Math.ceil(self.total * quantile)
  if (remaining === 0) return 0
  for (let bucket = 0; bucket < bucketCount; bucket++) {
    remaining -= self.counts[bucket]!
    if (remaining <= 0) return smallestMs * Math.exp(logGrowthFactor * bucket)
  }
  return smallestMs * Math.exp(logGrowthFactor * (bucketCount - 1))
}
