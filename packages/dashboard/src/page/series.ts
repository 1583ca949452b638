/** Helpers for the samples of a metric. */
import type { Series } from "../protocol/api.ts"

/** The number of samples that a series keeps, one per poll. */
export const historyLength = 100

/** Appends a sample, rounded to one decimal to keep the JSON small. A missing one becomes `null`. */
export const append = (series: Series | undefined, value: number | undefined): Series =>
  [...(series ?? []), value === undefined ? null : Math.round(10 * value) / 10].slice(
    -historyLength
  )

type Samples = ReadonlyArray<number | null | undefined>

/** Reduces the samples that are not missing to one number, or to undefined if all are missing. */
const combine = (reducer: (a: number, b: number) => number) => (samples: Samples) => {
  const known = samples.filter((sample) => typeof sample === "number")
  // `reduce` also passes an index and the array, which `Math.max` must not get.
  return known.length === 0 ? undefined : known.reduce((a, b) => reducer(a, b))
}

export const sum = combine((a, b) => a + b)
export const max = combine(Math.max)
