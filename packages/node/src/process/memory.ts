/** Measures heap usage against V8's limit, and total memory usage against the container's limit. */
import type { Memory } from "@distri/rpc/base/Load"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as os from "node:os"
import {
  constants,
  type NodeGCPerformanceDetail,
  performance,
  PerformanceObserver
} from "node:perf_hooks"
import * as v8 from "node:v8"
import * as vm from "node:vm"
import { findOldSpaceLimitBytes, memoryLimitBytes } from "./processLimits.ts"

/**
 * The fractions of each limit at which the headroom is zero, and the database rejects writes that grow it.
 * Both are below 0.85, where a node starts to shed load (`heapRatioMax`), so such writes are rejected before
 * other requests.
 */
const heapSafeRatio = 0.7
const containerSafeRatio = 0.8

/** Above this fraction of either limit, each measurement of the used fraction requests a GC. */
const forceGcRatio = 0.8

/** The least time from a major GC to a forced one: 1 s per 50 MB of heap limit, which bounds the CPU cost. */
const gcMinIntervalMs = (heapLimitBytes: number) => heapLimitBytes / 50_000

/** Tests pass `allocatedBytes` to replace the measurement of heap and buffers. */
export const make = Effect.fnUntraced(function* (
  allocatedBytes: () => number = heap.allocatedBytes
) {
  const containerLimitBytes = memoryLimitBytes()
  const flags = [process.env["NODE_OPTIONS"], ...process.execArgv].join(" ")
  const oldSpaceLimitBytes = findOldSpaceLimitBytes(heap.limitBytes(), flags, containerLimitBytes)
  /** Each major GC replaces this object, which is how callers of `spare` detect a new measurement. */
  let headroom = { bytes: Infinity }
  let lastGcAtMs = 0

  yield* onMajorGc(() => {
    lastGcAtMs = performance.now()
    const containerHeadroomBytes = containerSafeRatio * containerLimitBytes - residentBytes()
    headroom = {
      bytes: Math.min(
        heapSafeRatio * oldSpaceLimitBytes - heap.oldSpaceUsedBytes(),
        containerHeadroomBytes
      )
    }
  })

  const memory: Memory = {
    // A node expects as much memory outside the heap as in it, so the heap gets half of the container.
    heapBytes: Math.min(oldSpaceLimitBytes, containerLimitBytes / 2),
    spare: () => headroom,
    collect: () => {
      if (performance.now() - lastGcAtMs < gcMinIntervalMs(oldSpaceLimitBytes)) return
      lastGcAtMs = performance.now()
      // Called for its side effect: an incremental GC, which does not block the event loop. Deno throws.
      Result.try(() => vm.measureMemory({ execution: "eager" }))
    }
  }
  /** Resident memory at startup that is neither heap nor buffers, such as the code of Node.js. */
  const baselineBytes = residentBytes() - allocatedBytes()
  /** The used fraction of the heap limit or of the container limit, whichever is higher. */
  const ratio = () => {
    // RSS is not used here: freed buffers stay resident for reuse, so load shedding might never end.
    const usedRatio = Math.max(
      heap.oldSpaceUsedBytes() / oldSpaceLimitBytes,
      (baselineBytes + allocatedBytes()) / containerLimitBytes
    )
    // The memory may be garbage, and a node that sheds load allocates too little to trigger a GC.
    if (usedRatio > forceGcRatio) memory.collect()
    return usedRatio
  }
  return { memory, ratio }
})

/** Returns 0 on failure: `rss` reads a file, which fails when the process is out of descriptors. */
export const residentBytes = (): number =>
  Result.getOrElse(Result.try(process.memoryUsage.rss), () => 0)

interface Heap {
  readonly limitBytes: () => number
  /** The used bytes of all spaces except the young generation. */
  readonly oldSpaceUsedBytes: () => number
  /** The heap and the buffers outside it. */
  readonly allocatedBytes: () => number
}

const v8Heap: Heap = {
  limitBytes: () => v8.getHeapStatistics().heap_size_limit,
  oldSpaceUsedBytes: () =>
    v8
      .getHeapSpaceStatistics()
      .reduce(
        (sum, space) => sum + (space.space_name.startsWith("new_") ? 0 : space.space_used_size),
        0
      ),
  allocatedBytes: () => {
    const { external_memory, total_physical_size } = v8.getHeapStatistics()
    return total_physical_size + external_memory
  }
}

/** Bun has no V8. Its `node:v8` walks the whole heap at each call, and reports a limit that grows with use. */
const bunHeap: Heap = {
  limitBytes: os.totalmem,
  oldSpaceUsedBytes: () => bunUsage().heapUsed,
  allocatedBytes: () => {
    const { external, heapTotal } = bunUsage()
    return heapTotal + external
  }
}

/** Can fail like `residentBytes`. */
const bunUsage = () =>
  Result.getOrElse(Result.try(process.memoryUsage), () => ({
    external: 0,
    heapTotal: 0,
    heapUsed: 0
  }))

const heap = "bun" in process.versions ? bunHeap : v8Heap

const onMajorGc = (listener: () => void) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const observer = new PerformanceObserver((list) => {
        if (list.getEntries().some(isMajorGc)) listener()
      })
      observer.observe({ entryTypes: ["gc"] })
      return observer
    }),
    (observer) => Effect.sync(() => observer.disconnect())
  )

const isMajorGc = (entry: object) =>
  (entry as { detail: NodeGCPerformanceDetail }).detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR
