/**
 * Measures heap usage against V8's limit, and total memory usage against the container's limit.
 *
 * "Old" is V8's old generation, which holds long-lived objects. A collection is a garbage collection.
 */
import type { Memory } from "@distri/core/rpc/Load"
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
import { oldHeapLimitBytes } from "./processLimits.ts"

/**
 * The fractions of each limit that the process may fill. Both are below 0.85, where a node starts to shed
 * load, so writes that grow the database are rejected before other requests.
 */
const heapSafeRatio = 0.7
const containerSafeRatio = 0.8

/** Forced collections are one second apart per 50 MB of heap limit, which bounds their share of CPU time. */
const heapBytesPerIntervalMs = 50_000

export const make = Effect.fnUntraced(function* (allocatedBytes: () => number = heapAndBuffers) {
  const containerBytes = Math.min(process.constrainedMemory() || Infinity, os.totalmem())
  const flags = [process.env["NODE_OPTIONS"], ...process.execArgv].join(" ")
  const oldLimitBytes = oldHeapLimitBytes(
    v8.getHeapStatistics().heap_size_limit,
    flags,
    containerBytes
  )
  let spare = { bytes: Infinity }
  let lastCollectionMs = 0

  yield* onFullCollection(() => {
    lastCollectionMs = performance.now()
    const containerSpareBytes = containerSafeRatio * containerBytes - residentBytes()
    spare = { bytes: Math.min(heapSafeRatio * oldLimitBytes - usedOldBytes(), containerSpareBytes) }
  })

  const memory: Memory = {
    heapBytes: Math.min(oldLimitBytes, containerBytes / 2),
    spare: () => spare,
    collect: () => {
      if (performance.now() - lastCollectionMs < oldLimitBytes / heapBytesPerIntervalMs) return
      lastCollectionMs = performance.now()
      // This is the only way to trigger an incremental collection, which does not block the event loop.
      void vm.measureMemory({ execution: "eager" })
    }
  }
  /** Resident memory at startup that is neither heap nor buffers, such as the code of Node.js. */
  const baselineBytes = residentBytes() - allocatedBytes()
  /** The used fraction of the heap limit or of the container limit, whichever is higher. */
  const ratio = () => {
    // RSS is not used here: freed buffers stay resident for reuse, so load shedding might never end.
    const used = Math.max(
      usedOldBytes() / oldLimitBytes,
      (baselineBytes + allocatedBytes()) / containerBytes
    )
    // The memory may be garbage, and a node that sheds load allocates too little to trigger a collection.
    if (used > containerSafeRatio) memory.collect()
    return used
  }
  return { memory, ratio }
})

/** Returns 0 on failure: `rss` reads a file, which fails when the process is out of descriptors. */
const residentBytes = () => Result.getOrElse(Result.try(process.memoryUsage.rss), () => 0)

const heapAndBuffers = () => {
  const heap = v8.getHeapStatistics()
  return heap.total_physical_size + heap.external_memory
}

const usedOldBytes = () =>
  v8
    .getHeapSpaceStatistics()
    .reduce(
      (sum, space) => sum + (space.space_name.startsWith("new_") ? 0 : space.space_used_size),
      0
    )

const onFullCollection = (listener: () => void) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const observer = new PerformanceObserver((list) => {
        if (list.getEntries().some(isFullCollection)) listener()
      })
      observer.observe({ entryTypes: ["gc"] })
      return observer
    }),
    (observer) => Effect.sync(() => observer.disconnect())
  )

const isFullCollection = (entry: object) =>
  (entry as { detail: NodeGCPerformanceDetail }).detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR
