/**
 * Makes major garbage collections rare while a large heap grows slowly.
 *
 * Such a collection holds the thread for about 2 ms per MB of heap. V8 aims to spend 3 % of the time on them, so with
 * little garbage it lets the heap grow by only a tenth, and 3 % of all requests wait for one. This module aims at
 * 0.3 %, for which the heap may grow to twice its live size. With more garbage, V8 allows more than that by itself.
 */
import * as v8 from "node:v8"
import { setFlag } from "./v8Flags.ts"

const mebibyte = 2 ** 20
/** A smaller heap is collected within a quarter of a second. */
const heapMinBytes = 160 * mebibyte
/** The time for a collection grows with the heap, so the growth that it needs depends only on the rate. */
const percentPerMiBPerSecond = 70
const [percentMin, percentMax] = [20, 100]
/** Above this rate, V8 chooses about `percentMax` or more. */
const rateMaxMiBPerSecond = 12
const periodSeconds = 10

/** By how many percent the heap may grow between two major collections. 0 leaves that to V8. */
export const growthPercent = (oldBytes: number, promotedBytesPerSecond: number): number => {
  const rate = promotedBytesPerSecond / mebibyte
  if (oldBytes < heapMinBytes || rate > rateMaxMiBPerSecond) return 0
  return Math.round(Math.min(Math.max(percentMin, percentPerMiBPerSecond * rate), percentMax))
}

const oldGenerationBytes = () =>
  v8
    .getHeapSpaceStatistics()
    .filter(({ space_name }) => !space_name.startsWith("new_"))
    .reduce((sum, { space_used_size }) => sum + space_used_size, 0)

/** Runs for the rest of the process, and does not keep it alive. */
export const start = (): void => {
  let [bytesBefore, percent] = [oldGenerationBytes(), 0]
  setInterval(() => {
    const bytes = oldGenerationBytes()
    const rate = (bytes - bytesBefore) / periodSeconds
    bytesBefore = bytes
    // A period with a major collection does not show the rate.
    const next = rate < 0 ? percent : growthPercent(bytes, rate)
    if (next !== percent) setFlag(`heap-growing-percent=${(percent = next)}`)
  }, periodSeconds * 1000).unref()
}
