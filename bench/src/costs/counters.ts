/**
 * Counts the work of this process. V8's coverage counts the calls of each function, so the measured code needs no
 * instrumentation, and may be that of an earlier release.
 *
 * **Gotchas**: the counts repeat only with the V8 flags of `main.ts`. Bytes are those of the heap, which include the
 * simulator's and exclude the contents of large buffers. Functions are known by name, so a rename shows as a fall.
 */
import { Encoder } from "@distri/rpc/transport/pure/Framing"
import { SimKernel } from "@distri/simulation/kernel/SimKernel"
import { type Profiler, Session } from "node:inspector"
import { GCProfiler, getHeapSpaceStatistics, getHeapStatistics } from "node:v8"
import type { Counts } from "./budgets.ts"

/** Each count is the sum of the calls of the functions whose `URL name` matches. */
const patterns = {
  "function calls": /\/packages\/(?!simulation)[\w-]+\/src\/|\/effect\/dist\//,
  "Effect steps": /\/SimKernel\.ts shouldYield$/,
  "store calls": /\/packages\/store\/src\//,
  "store reads": /\/store\/src\/tree\/(Tree\.ts get|Scan\.ts Scan)$/,
  "live runs": /\/live\/serve\.ts storeResult$/,
  messages: /\/Framing\.ts add$/
}

const session = new Session()
let wakeUps = 0
let sentBytes = 0

/** Call it once, after the imports: coverage disables the compile cache. */
export const install = (): void => {
  session.connect()
  session.post("Profiler.enable")
  session.post("Profiler.startPreciseCoverage", { callCount: true })
  const { add } = Encoder.prototype
  Encoder.prototype.add = function (head, headBytes, body) {
    sentBytes += headBytes + body.length
    add.call(this, head, headBytes, body)
  }
  const { setTimer } = SimKernel.prototype
  SimKernel.prototype.setTimer = function (owner, delayMs, fire) {
    // The other timers are those of the client, and the packets of the network.
    if (!nodeName.test(owner.name)) return setTimer.call(this, owner, delayMs, fire)
    return setTimer.call(this, owner, delayMs, () => {
      wakeUps += 1
      fire()
    })
  }
}

const nodeName = /^n\d/

/** Returns the function that ends the count. */
export const start = (): (() => Counts) => {
  takeCoverage()
  wakeUps = sentBytes = 0
  const collections = new GCProfiler()
  collections.start()
  const usedBytes = getHeapStatistics().used_heap_size
  return () => {
    let bytes = getHeapStatistics().used_heap_size - usedBytes
    for (const { afterGC, beforeGC } of collections.stop().statistics)
      bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize
    return { bytes, ...countCalls(takeCoverage()), "sent bytes": sentBytes, "wake-ups": wakeUps }
  }
}

/**
 * Like `start`, for the bytes that reach the old generation. Garbage gets there if a dead old object refers to it,
 * and copying it costs far more than allocating it.
 */
export const startPromotions = (): (() => Counts) => {
  gc!()
  const before = oldBytes()
  return () => {
    // An object is promoted when it survives its second scavenge.
    gc!({ type: "minor" })
    gc!({ type: "minor" })
    return { "promoted bytes": oldBytes() - before }
  }
}

const oldBytes = () =>
  getHeapSpaceStatistics().find(({ space_name }) => space_name === "old_space")!.space_used_size

/** Also resets the counts. A session of the own thread replies synchronously. */
const takeCoverage = () => {
  let scripts: ReadonlyArray<Profiler.ScriptCoverage> = []
  session.post("Profiler.takePreciseCoverage", (_, { result }) => (scripts = result))
  return scripts
}

const countCalls = (scripts: ReadonlyArray<Profiler.ScriptCoverage>): Counts => {
  const calls = scripts.flatMap(({ functions, url }) =>
    functions.map(
      ({ functionName, ranges }) => [`${url} ${functionName}`, ranges[0]!.count] as const
    )
  )
  const sumOf = (pattern: RegExp) =>
    calls.reduce((sum, [name, count]) => (count > 0 && pattern.test(name) ? sum + count : sum), 0)
  return Object.fromEntries(
    Object.entries(patterns).map(([name, pattern]) => [name, sumOf(pattern)])
  )
}
