/**
 * Estimates each node's latency for one service, as a peak EWMA (exponentially weighted moving average).
 *
 * A slower sample raises the estimate at once; a faster one lowers it gradually. Without samples, the
 * estimate decays towards the median of the other nodes. Otherwise a node that was slow once would be avoided
 * forever, because it would get no requests that could correct its estimate (CL5).
 *
 * **Gotchas**
 *
 * The median is recomputed about ten times a second, so it may be slightly stale. Modelled on tower's
 * PeakEwma, which does not decay towards the other nodes.
 */
const decayMs = 10_000
/** At high request rates, samples decay over this many answers per node instead of over `decayMs`. */
const decayAnswers = 100
/** The estimate while no node has a sample. */
const unknownMs = 100
const sortEveryMs = 100
/** The score multiplies load by latency, so a latency of zero would hide the load. */
const sampleMinMs = 0.01
/** An estimate is capped at this multiple of the other nodes' median. */
const peakRatioMax = 10

interface Entry {
  valueMs: number
  atMs: number
  /** `answers` of the service when this was sampled. */
  atAnswer: number
  rank: number
}

/**
 * The samples of one service. Only this module looks inside.
 *
 * @category models
 */
export interface Latencies {
  readonly entries: Map<string, Entry>
  answers: number
  sorted: ReadonlyArray<number>
  sortedAtMs: number
}

/** @category constructors */
export const make = (): Latencies => ({
  entries: new Map(),
  answers: 0,
  sorted: [],
  sortedAtMs: Number.NEGATIVE_INFINITY
})

/** The current latency estimate for `node`, in ms. */
export const expected = (latencies: Latencies, node: string, nowMs: number): number =>
  estimate(latencies, latencies.entries.get(node), nowMs)

/** Counts an answer that took `elapsedMs`. */
export const sample = (
  latencies: Latencies,
  node: string,
  elapsedMs: number,
  nowMs: number
): void => {
  const tookMs = Math.max(elapsedMs, sampleMinMs)
  const entry = latencies.entries.get(node)
  const atAnswer = ++latencies.answers
  if (entry === undefined) {
    latencies.entries.set(node, { valueMs: tookMs, atMs: nowMs, atAnswer, rank: -1 })
    return
  }
  const current = estimate(latencies, entry, nowMs)
  const between = tookMs + (entry.valueMs - tookMs) * remaining(latencies, entry, nowMs)
  entry.valueMs = tookMs >= current ? tookMs : Math.min(current, between)
  entry.atMs = nowMs
  entry.atAnswer = atAnswer
}

/** Drops what is known about `node`. */
export const forget = (latencies: Latencies, node: string): void => {
  latencies.entries.delete(node)
  latencies.sortedAtMs = Number.NEGATIVE_INFINITY
}

/** The remaining weight of a sample: 1 at first, decaying towards 0. */
const remaining = ({ answers, entries }: Latencies, entry: Entry, nowMs: number) =>
  Math.exp(
    -Math.max(
      (nowMs - entry.atMs) / decayMs,
      (answers - entry.atAnswer) / (decayAnswers * entries.size)
    )
  )

const estimate = (latencies: Latencies, entry: Entry | undefined, nowMs: number): number => {
  sort(latencies, nowMs)
  const others = medianOfOthers(latencies, entry)
  return entry === undefined ? (others ?? unknownMs) : decayed(latencies, entry, others, nowMs)
}

const decayed = (
  latencies: Latencies,
  entry: Entry,
  others: number | undefined,
  nowMs: number
): number => {
  if (others === undefined) return entry.valueMs
  const valueMs = Math.min(entry.valueMs, peakRatioMax * others)
  return others + (valueMs - others) * remaining(latencies, entry, nowMs)
}

/** The lower median: of two others the faster one counts. */
const medianOfOthers = ({ sorted }: Latencies, entry: Entry | undefined): number | undefined => {
  if (entry === undefined) return sorted[(sorted.length - 1) >> 1]
  const middle = (sorted.length - 2) >> 1
  return middle < 0 ? undefined : sorted[entry.rank <= middle ? middle + 1 : middle]
}

/** Sorts the decayed estimates, not the raw samples, so that old samples do not skew the median. */
const sort = (latencies: Latencies, nowMs: number): void => {
  const { entries, sorted, sortedAtMs } = latencies
  if (sorted.length === entries.size && nowMs - sortedAtMs < sortEveryMs) return
  const byValue = Array.from(entries.values(), (entry) => {
    const others = entry.rank < 0 ? undefined : medianOfOthers(latencies, entry)
    return { entry, valueMs: decayed(latencies, entry, others, nowMs) }
  }).toSorted((a, b) => a.valueMs - b.valueMs)
  for (const [rank, { entry }] of byValue.entries()) entry.rank = rank
  latencies.sorted = byValue.map(({ valueMs }) => valueMs)
  latencies.sortedAtMs = nowMs
}
