/**
 * Keeps the major garbage collections of a large heap from delaying requests.
 *
 * V8 marks live objects on background threads, but expects to finish within 500 ms. If they fall behind, the main thread
 * marks during every allocation, and serves almost nothing until the end. On two cores, that starts at about 200 MB.
 * The flag `predictable` stops the clock of that schedule, so marking stays in the background and takes as long as it
 * needs. If the heap grows far beyond its limit meanwhile, V8 still finishes the collection at once.
 *
 * **Gotcha:** on the command line, `predictable` implies many other flags, such as a single thread and a fixed random
 * seed. V8 applies implications only when it starts. Later, the flag's only other notable effect is that the young
 * generation does not shrink, so an idle process turns it off.
 */
import * as v8 from "node:v8"
import { setFlag } from "./v8Flags.ts"

const mebibyte = 2 ** 20
/** A smaller heap is marked on schedule. */
const heapMinBytes = 160 * mebibyte
const idleMiBPerSecond = 0.02
/** Above this rate, V8 by itself lets the heap grow by about `percentMax` or more. */
const rateMaxMiBPerSecond = 10
/** V8 accepts 3 % of the time in collections, and this aims at 1 %. Their duration and interval both grow with the heap. */
const percentPerMiBPerSecond = 20
const [percentMin, percentMax] = [10, 75]
const periodSeconds = 10
/** The memory reducer does not run before this. */
const reducerDelaySeconds = 8

export interface Settings {
  /** Whether short pauses matter more than memory. */
  readonly isBusy: boolean
  /** By how much the heap may grow between two major collections. 0 leaves that to V8. */
  readonly growthPercent: number
}

const v8Defaults: Settings = { isBusy: false, growthPercent: 0 }

export const settingsFor = (oldBytes: number, promotedBytesPerSecond: number): Settings => {
  const rate = promotedBytesPerSecond / mebibyte
  if (oldBytes < heapMinBytes || rate < idleMiBPerSecond) return v8Defaults
  if (rate > rateMaxMiBPerSecond) return { isBusy: true, growthPercent: 0 }
  const percent = Math.min(Math.max(percentMin, percentPerMiBPerSecond * rate), percentMax)
  return { isBusy: true, growthPercent: Math.round(percent) }
}

export const apply = ({ growthPercent, isBusy }: Settings): void => {
  setFlag(`heap-growing-percent=${growthPercent}`)
  setFlag(`${isBusy ? "" : "no-"}predictable`)
  // To compact a heap that is about to grow again lengthens the pause, and makes the reducer run again.
  setFlag(`${isBusy ? "no-" : ""}memory-reducer-favors-memory`)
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
  let bytesBefore = oldGenerationBytes()
  setInterval(() => {
    const bytes = oldGenerationBytes()
    const rate = (bytes - bytesBefore) / periodSeconds
    bytesBefore = bytes
    // A period with a major collection does not show the rate.
    if (rate >= 0) apply(settingsFor(bytes, rate))
  }, periodSeconds * 1000).unref()
}
