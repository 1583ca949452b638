/**
 * Estimates when the database will be full, from samples of the sizes of its collections (FL6).
 *
 * It keeps a few samples at each of several intervals. Minutes reveal a fast writer early, and days reveal a nightly
 * job. A series yields the median of its rates, so one import or a burst is no trend. The rate is also at most the
 * average over the series, so data that is regularly deleted is no trend either. A series shorter than a day
 * misses a nightly deletion, so it does not predict beyond the next one.
 */
import { type Amounts, type Limit, limitNames } from "./Capacity.ts"

export interface Sample {
  readonly atMs: number
  readonly collections: ReadonlyMap<string, Amounts>
}

/** One series of samples for each of `intervalsMs`, oldest first. */
export type History = ReadonlyArray<ReadonlyArray<Sample>>

export interface Forecast {
  readonly fullInMs: number
  /** The limit that will be reached first. */
  readonly limit: Limit
  /** The collection that grows fastest, by what that limit counts. */
  readonly collection: string
  /** Whether it is within a week, and the growth has lasted long enough to warn of it. */
  readonly isSoon: boolean
}

const minuteMs = 60_000
const [hoursMs, dayMs] = [240 * minuteMs, 1440 * minuteMs]
const intervalsMs = [minuteMs, 10 * minuteMs, hoursMs, dayMs]
const [samplesMin, samplesMax] = [4, 7]
const soonMs = 7 * dayMs
/** A series predicts reliably up to this multiple of its own duration: 10 hours after 3 minutes, a week after an hour. */
const horizonRatio = 200
export const fullInMaxMs = 365 * dayMs

export const empty: History = intervalsMs.map(() => [])

/** Calls `measure` only if a sample is due, which is once a minute. */
export const record = (
  history: History,
  atMs: number,
  measure: () => Sample["collections"]
): History => {
  const isDue = (at: number) => atMs - (history[at]!.at(-1)?.atMs ?? -Infinity) >= intervalsMs[at]!
  if (!isDue(0)) return history
  const sample = { atMs, collections: measure() }
  return history.map((series, at) => (isDue(at) ? [...series, sample].slice(-samplesMax) : series))
}

/** A bounded collection grows quickly until it has reached its bound, so only these series count it. */
const boundedFromMs = hoursMs

/** The name under which a sample has the memory of the idempotency keys. No collection can have it. */
export const keysName = "(idempotency keys)"

/** Undefined if the database does not grow, or has room for over a year. */
export const estimate = (
  history: History,
  used: Amounts,
  max: Amounts,
  isBounded: (collection: string) => boolean
): Forecast | undefined => {
  const all = history.flatMap((series, at) => {
    if (series.length < samplesMin) return []
    const counted = without(series, (name) => intervalsMs[at]! < boundedFromMs && isBounded(name))
    const withoutKeys = without(counted, (name) => name === keysName)
    return limitNames.flatMap((limit) => {
      const room = max[limit] - used[limit]
      // Keys stop adding up after a day, and generated ones after some minutes. Only days show a lasting trend.
      const withKeys = extrapolate(counted, limit, room).filter(
        ({ fullInMs }) => at > 0 && (fullInMs < dayMs || intervalsMs[at] === dayMs)
      )
      const found = withKeys.length > 0 ? withKeys : extrapolate(withoutKeys, limit, room)
      return found.filter((each) => intervalsMs[at] === dayMs || !isAverted(history, each, room))
    })
  })
  // Without a warning to give, the longest series is the best evidence.
  const soon = all.filter(({ isSoon }) => isSoon)
  const longestMs = all.at(-1)?.observedMs
  const candidates = soon.length > 0 ? soon : all.filter((each) => each.observedMs === longestMs)
  const [first] = candidates.toSorted((one, other) => one.fullInMs - other.fullInMs)
  if (first === undefined) return undefined
  const { observedMs: _, ...forecast } = first
  return forecast
}

const totalOf = ({ collections }: Sample, limit: Limit) =>
  Array.from(collections.values()).reduce((sum, each) => sum + each[limit], 0)

/** Whether hours of this growth were deleted within the last day, and a daily repeat of that comes in time. */
const isAverted = (history: History, { fullInMs, limit }: Forecast, room: number) => {
  const latest = history[0]!.at(-1)!
  const samples = [...history[intervalsMs.indexOf(hoursMs)]!, latest]
  const growth = (room / fullInMs) * hoursMs
  const after = samples.findLast(
    (sample, at) => at > 0 && totalOf(samples[at - 1]!, limit) - totalOf(sample, limit) >= growth
  )
  return after !== undefined && after.atMs + dayMs < latest.atMs + fullInMs
}

const without = (series: ReadonlyArray<Sample>, isLeftOut: (name: string) => boolean) =>
  series.map(({ atMs, collections }) => ({
    atMs,
    collections: new Map(Array.from(collections).filter(([name]) => !isLeftOut(name)))
  }))

const extrapolate = (series: ReadonlyArray<Sample>, limit: Limit, room: number) => {
  const rateOf = (from: Sample, to: Sample) =>
    (totalOf(to, limit) - totalOf(from, limit)) / (to.atMs - from.atMs)
  const [first, last] = [series[0]!, series.at(-1)!]
  const rates = series.slice(1).map((sample, at) => rateOf(series[at]!, sample))
  const rate = Math.min(median(rates), rateOf(first, last))
  const fullInMs = Math.max(0, room) / rate
  if (rate <= 0 || fullInMs > fullInMaxMs) return []

  const trendOf = (name: string) => {
    const sizes = series.map(({ collections }) => collections.get(name)?.[limit] ?? 0)
    return median(sizes.slice(1).map((size, at) => size - sizes[at]!))
  }
  const [collection] = Array.from(last.collections.keys(), (name) => [name, trendOf(name)] as const)
    .toSorted(([, one], [, other]) => other - one)
    .at(0)!
  const observedMs = last.atMs - first.atMs
  const isSoon = fullInMs <= Math.min(soonMs, horizonRatio * observedMs)
  return [{ fullInMs, limit, collection, isSoon, observedMs }]
}

/** Of two middle values, the lower one. */
const median = (values: ReadonlyArray<number>) =>
  values.toSorted((one, other) => one - other)[(values.length - 1) >> 1]!
