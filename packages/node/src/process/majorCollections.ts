/**
 * Keeps the major garbage collections of a large heap from delaying requests.
 *
 * V8 marks live objects on background threads, but expects to finish within 500 ms. If they fall behind, the main thread
 * marks during every allocation, and serves almost nothing until the end. On two cores, that starts at about 200 MB.
 * The flag `predictable` stops the clock of that schedule, so marking stays in the background and takes as long as it
 * needs. If the heap grows far beyond its limit meanwhile, V8 still finishes the collection at once.
 *
 * **Gotchas**
 *
 * - On the command line, `predictable` implies many other flags, such as a single thread and a fixed random seed. V8
 *   applies implications only when it starts.
 * - The flag cannot be turned off safely, and keeps the young generation from shrinking. So it waits for a large heap.
 * - It also removes the time limit of a marking step. If it is set during marking, the next step does all overdue work.
 * - V8 keeps freed pages for reuse, so resident memory stays at the heap's peak. Only a memory-reducing collection
 *   returns them, and its pause grows with their number.
 */
import * as Result from "effect/Result"
import * as fs from "node:fs"
import * as os from "node:os"
import { constants, PerformanceObserver } from "node:perf_hooks"
import * as v8 from "node:v8"
import { isMainThread } from "node:worker_threads"
import { maySet, setFlag } from "./v8Flags.ts"

const mebibyte = 2 ** 20
/** A smaller heap is marked on schedule. */
const heapMinBytes = 160 * mebibyte
const idleMiBPerSecond = 0.02
/** Above this rate, V8 by itself lets the heap grow by about `percentMax` or more. */
const rateMaxMiBPerSecond = 10
/** V8 accepts 3 % of the time in collections, and this aims at 1 %. Their duration and interval both grow with the heap. */
const percentPerMiBPerSecond = 30
const [percentMin, percentMax] = [10, 75]
const periodSeconds = 10
/** The memory reducer does not run before this. */
const reducerDelaySeconds = 8

/** Below the main threads of the machine, and above the workers of thread pools, since a pause waits for V8's threads. */
const helperNiceness = 5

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
  // To compact a heap that is about to grow again lengthens the pause, and makes the reducer run again.
  setFlag(`${isBusy ? "no-" : ""}memory-reducer-favors-memory`)
}

/** Four marking threads would otherwise take most of two cores. Only Linux has a priority for each thread. */
const lowerHelperThreads = (): void =>
  void Result.try(() => {
    const priority = Math.min(os.getPriority() + helperNiceness, os.constants.priority.PRIORITY_LOW)
    for (const id of fs.readdirSync("/proc/self/task"))
      if (fs.readFileSync(`/proc/self/task/${id}/comm`, "latin1").includes("V8Worker"))
        os.setPriority(Number(id), priority)
  })

const oldGenerationBytes = () =>
  v8
    .getHeapSpaceStatistics()
    .filter(({ space_name }) => !space_name.startsWith("new_"))
    .reduce((sum, { space_used_size }) => sum + space_used_size, 0)

/** Calls `listener` once, when the heap is large and V8 is not marking it. */
const onLargeHeap = (listener: () => void): void => {
  const observer = new PerformanceObserver((list) => {
    // V8 runs no collection between the start of marking and the major collection that ends it.
    const { kind } = list.getEntries().at(-1)!.toJSON().detail
    const isMarking = kind === constants.NODE_PERFORMANCE_GC_INCREMENTAL
    if (isMarking || oldGenerationBytes() < heapMinBytes) return
    observer.disconnect()
    listener()
  })
  observer.observe({ type: "gc" })
}

const followGrowth = (): void => {
  let bytesBefore = oldGenerationBytes()
  setInterval(() => {
    const bytes = oldGenerationBytes()
    const rate = (bytes - bytesBefore) / periodSeconds
    bytesBefore = bytes
    // A period with a major collection does not show the rate.
    if (rate >= 0) apply(settingsFor(bytes, rate))
  }, periodSeconds * 1000).unref()
}

/** Runs for the rest of the process, and does not keep it alive. */
export const start = (): void => {
  // With V8's deadline, more frequent collections and slower marking threads would only add stalls.
  if (!isMainThread || !maySet("predictable")) return
  // V8's memory reducer adds two collections to most others.
  if (process.uptime() < reducerDelaySeconds) setFlag("memory-reducer-gc-count=1")
  onLargeHeap(() => {
    setFlag("predictable")
    lowerHelperThreads()
    followGrowth()
  })
}
