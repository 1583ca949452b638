/**
 * Makes major garbage collections rare while a large heap grows slowly.
 *
 * On two cores, such a collection holds the thread for about 2 ms per MB of heap. V8 aims to spend 3 % of the time on
 * them, so with little garbage it lets the heap grow by only a tenth, and 3 % of all requests wait for one. This module
 * aims at under 1 %, for which the heap may grow by three quarters. With more garbage, V8 allows that by itself.
 */
import * as v8 from "node:v8"
import { setFlag } from "./v8Flags.ts"

const mebibyte = 2 ** 20
/** A smaller heap is collected within a quarter of a second. */
const heapMinBytes = 160 * mebibyte
/** The time for a collection grows with the heap, so the growth that it needs depends only on the rate. */
const percentPerMiBPerSecond = 100
const [percentMin, percentMax] = [20, 75]
/** Above this rate, V8 chooses about `percentMax` or more. */
const rateMaxMiBPerSecond = 10
const periodSeconds = 10
/** The memory reducer does not run before this. */
const reducerDelaySeconds = 8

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
  // V8's memory reducer adds two collections to most others. V8 aborts if the count is lowered during the second.
  if (process.uptime() < reducerDelaySeconds) setFlag("memory-reducer-gc-count=1")
  let [bytesBefore, percent] = [oldGenerationBytes(), 0]
  setInterval(() => {
    const bytes = oldGenerationBytes()
    const rate = (bytes - bytesBefore) / periodSeconds
    bytesBefore = bytes
    // A period with a major collection does not show the rate.
    const next = rate < 0 ? percent : growthPercent(bytes, rate)
    if (next === percent) return
    percent = next
    setFlag(`heap-growing-percent=${percent}`)
    // To compact a heap that is about to grow again doubles the stall, and makes the reducer run again.
    setFlag(`${percent > percentMin ? "no-" : ""}memory-reducer-favors-memory`)
  }, periodSeconds * 1000).unref()
}
