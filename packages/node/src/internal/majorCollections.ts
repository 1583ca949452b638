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
import * as Result from "effect/Result"
import * as fs from "node:fs"
import * as os from "node:os"
import * as v8 from "node:v8"
import { setFlag } from "./v8Flags.ts"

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
  setFlag(`${isBusy ? "" : "no-"}predictable`)
  // To compact a heap that is about to grow again lengthens the pause, and makes the reducer run again.
  setFlag(`${isBusy ? "no-" : ""}memory-reducer-favors-memory`)
}

/** Four marking threads would otherwise take most of two cores. Only Linux has a priority for each thread. */
export const lowerHelperThreads = (): void =>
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

/** Runs for the rest of the process, and does not keep it alive. */
export const start = (): void => {
  // V8's memory reducer adds two collections to most others. V8 aborts if the count is lowered during the second.
  if (process.uptime() < reducerDelaySeconds) setFlag("memory-reducer-gc-count=1")
  let bytesBefore = oldGenerationBytes()
  let wasBusy = false
  setInterval(() => {
    const bytes = oldGenerationBytes()
    const rate = (bytes - bytesBefore) / periodSeconds
    bytesBefore = bytes
    // A period with a major collection does not show the rate.
    if (rate < 0) return
    const settings = settingsFor(bytes, rate)
    apply(settings)
    if (settings.isBusy && !wasBusy) lowerHelperThreads()
    wasBusy ||= settings.isBusy
  }, periodSeconds * 1000).unref()
}
