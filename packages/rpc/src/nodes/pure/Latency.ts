/**
 * Estimates each node's latency for one service, as a peak EWMA (exponentially weighted moving average).
 *
 * A slower sample raises the estimate at once; a faster one lowers it gradually. Without samples, the
 * estimate decays towards the median of the other nodes. Otherwise a node that was slow once would be avoided
 * forever, because it would get no requests that could correct its estimate (CL5). The model is PeakEwma of
 * the Rust library tower, plus this decay towards the median.
 *
 * **Gotchas**
 *
 * The median is recomputed about ten times a second, so it may be slightly stale.
 */

/** The time constant of the decay: a sample's weight falls to 1/e in this time. */
const decayMs = 10_000
/** The weight also falls to 1/e after this many further samples per node. The faster decay applies. */
const decaySamples = 100
/** The estimate while no node has a sample. */
const defaultMs = 100
const medianMaxAgeMs = 100
/** Placement's score multiplies load by latency, so a latency of zero would hide the load. */
const sampleMinMs = 0.01
/** An estimate is capped at this multiple of the other nodes' median. */
const peakRatioMax = 10

interface Entry {
  /** The moving average at `sampledAtMs`. `estimate` caps it, and decays it towards the median. */
  valueMs: number
  sampledAtMs: number
  /** The value of `Latencies.sampleCount` at this node's last sample. */
  atSample: number
  /** The entry's index in `sorted`, or -1 before the next sort. */
  rank: number
}

/** The samples of one service. Opaque to other modules. */
export interface Latencies {
  readonly entries: Map<string, Entry>
  /** The number of samples so far, of all nodes together. */
  sampleCount: number
  /** The estimates of all nodes at `sortedAtMs`, in ascending order. The median is read from here. */
  sorted: ReadonlyArray<number>
  sortedAtMs: number
}

export const make = (): Latencies => ({
  entries: new Map(),
  sampleCount: 0,
  sorted: [],
  sortedAtMs: Number.NEGATIVE_INFINITY
})

/** The current latency estimate for `node`, in ms. */
export const expectedMs = (latencies: Latencies, node: string, nowMs: number): number =>
  estimate(latencies, latencies.entries.get(node), nowMs)

/** Records a request that took `elapsedMs`. */
export const recordSample = (
  latencies: Latencies,
  node: string,
  elapsedMs: number,
  nowMs: number
): void => {
  const sampleMs = Math.max(elapsedMs, sampleMinMs)
  const entry = latencies.entries.get(node)
  const atSample = ++latencies.sampleCount
  if (entry === undefined) {
    latencies.entries.set(node, { valueMs: sampleMs, sampledAtMs: nowMs, atSample, rank: -1 })
    return
  }
  const estimateMs = estimate(latencies, entry, nowMs)
  const averageMs = sampleMs + (entry.valueMs - sampleMs) * remainingWeight(latencies, entry, nowMs)
  entry.valueMs = sampleMs >= estimateMs ? sampleMs : Math.min(estimateMs, averageMs)
  entry.sampledAtMs = nowMs
  entry.atSample = atSample
}

/** Drops what is known about `node`. */
export const remove = (latencies: Latencies, node: string): void => {
  latencies.entries.delete(node)
  latencies.sortedAtMs = Number.NEGATIVE_INFINITY
}

/** The weight of `entry.valueMs`: 1 right after the node's last sample, then decaying towards 0. */
const remainingWeight = ({ sampleCount, entries }: Latencies, entry: Entry, nowMs: number) =>
  Math.exp(
    -Math.max(
      (nowMs - entry.sampledAtMs) / decayMs,
      (sampleCount - entry.atSample) / (decaySamples * entries.size)
    )
  )

const estimate = (latencies: Latencies, entry: Entry | undefined, nowMs: number): number => {
  sortIfStale(latencies, nowMs)
  const othersMedianMs = medianOfOthers(latencies, entry)
  return entry === undefined
    ? (othersMedianMs ?? defaultMs)
    : decayTowardsMedian(latencies, entry, othersMedianMs, nowMs)
}

const decayTowardsMedian = (
  latencies: Latencies,
  entry: Entry,
  othersMedianMs: number | undefined,
  nowMs: number
): number => {
  if (othersMedianMs === undefined) return entry.valueMs
  const cappedMs = Math.min(entry.valueMs, peakRatioMax * othersMedianMs)
  return othersMedianMs + (cappedMs - othersMedianMs) * remainingWeight(latencies, entry, nowMs)
}

/** The median estimate of all nodes except `entry`. Of two middle values, takes the lower. */
const medianOfOthers = ({ sorted }: Latencies, entry: Entry | undefined): number | undefined => {
  if (entry === undefined) return sorted[(sorted.length - 1) >> 1]
  // The median's index in `sorted` without `entry`. From `entry.rank` on, the real index is one higher.
  const middle = (sorted.length - 2) >> 1
  return middle < 0 ? undefined : sorted[entry.rank <= middle ? middle + 1 : middle]
}

/** Sorts the decayed estimates, not the raw samples, so that old samples do not skew the median. */
const sortIfStale = (latencies: Latencies, nowMs: number): void => {
  const { entries, sorted, sortedAtMs } = latencies
  if (sorted.length === entries.size && nowMs - sortedAtMs < medianMaxAgeMs) return
  const byValue = Array.from(entries.values(), (entry) => {
    const othersMedianMs = entry.rank < 0 ? undefined : medianOfOthers(latencies, entry)
    return { entry, valueMs: decayTowardsMedian(latencies, entry, othersMedianMs, nowMs) }
  }).toSorted((a, b) => a.valueMs - b.valueMs)
  for (const [rank, { entry }] of byValue.entries()) entry.rank = rank
  latencies.sorted = byValue.map(({ valueMs }) => valueMs)
  latencies.sortedAtMs = nowMs
}
