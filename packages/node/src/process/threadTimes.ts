/** Measures what the main thread does with its time, so that a node can name the cause of a stall. */
import type { ThreadTimes } from "@distri/rpc/base/Load"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { closeSync, openSync, readSync } from "node:fs"
import { performance, PerformanceObserver } from "node:perf_hooks"

/** Bun and Deno may know only the time of the whole process. */
const cpuMs = () => {
  const { system, user } = Result.getOrElse(
    Result.try(() => process.threadCpuUsage()),
    () => process.cpuUsage()
  )
  return (system + user) / 1000
}

/** Only Linux tells. It includes the time for which a container is throttled. */
const makeReadRunnableMs = Effect.gen(function* () {
  const buffer = Buffer.alloc(80)
  /** Stays open, since opening costs far more than reading. */
  let file: number | undefined
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      if (file !== undefined) closeSync(file)
      file = -1
    })
  )
  const read = () => {
    file ??= openSync("/proc/thread-self/schedstat", "r")
    const bytes = readSync(file, buffer, 0, buffer.length, /* position */ 0)
    return Number(buffer.toString("latin1", 0, bytes).split(" ")[1]) / 1e6
  }
  return () => Result.getOrUndefined(Result.try(read))
})

/** One listener serves all nodes of a process. It does not keep the process alive. */
let resumes: number | undefined
const countResumes = () => {
  if (resumes !== undefined) return
  resumes = 0
  Result.try(() => process.on("SIGCONT", () => (resumes! += 1)))
}

export const make = Effect.gen(function* () {
  let gcMs = 0
  const observer = new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) gcMs += duration
  })
  yield* Effect.addFinalizer(() => Effect.sync(() => observer.disconnect()))
  const readRunnableMs = yield* makeReadRunnableMs
  let runnableMs: number | undefined
  let isObserving = false
  // Only a node asks, so a client pays for nothing.
  return (): ThreadTimes => {
    if (!isObserving) {
      observer.observe({ entryTypes: ["gc"] })
      countResumes()
    }
    if (!isObserving || runnableMs !== undefined) runnableMs = readRunnableMs() ?? runnableMs
    isObserving = true
    const activeMs = performance.eventLoopUtilization().active
    return { activeMs, cpuMs: cpuMs(), runnableMs: runnableMs ?? 0, gcMs, resumes: resumes! }
  }
})
