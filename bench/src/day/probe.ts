/** Runs inside each node of the day, and measures what only that process can see. It works with any checkout. */
import { constants, monitorEventLoopDelay, PerformanceObserver } from "node:perf_hooks"
import { writeHeapSnapshot } from "node:v8"

export type Request =
  | { readonly act: "begin" | "end" }
  | { readonly act: "writeHeap"; readonly path: string }

/** The reply to `end`. */
export interface Observed {
  readonly longestStallMs: number
  readonly majorCollections: number
}

/** A finer resolution would add to the processor time that the day measures. */
const resolutionMs = 20

const observe = (): (() => Observed) => {
  const delay = monitorEventLoopDelay({ resolution: resolutionMs })
  delay.enable()
  let majorCollections = 0
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { detail } = entry.toJSON() as { readonly detail: { readonly kind: number } }
      if (detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR) majorCollections += 1
    }
  })
  observer.observe({ type: "gc" })
  return () => {
    delay.disable()
    observer.disconnect()
    return { longestStallMs: delay.max / 1e6 - resolutionMs, majorCollections }
  }
}

export const install = (): void => {
  let end: (() => Observed) | undefined
  process.on("message", (request: Request) => {
    if (request.act === "writeHeap") return void process.send!(writeHeapSnapshot(request.path))
    if (request.act === "end") return void process.send!(end!())
    end = observe()
    process.send!("begun")
  })
  process.channel?.unref()
}
