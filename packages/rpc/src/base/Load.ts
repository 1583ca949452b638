/**
 * Measures how busy this process is.
 *
 * The platform layer supplies the event loop delay and the heap size. `Server` counts running and queued
 * requests separately.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"

/** The memory of this process. */
export interface Memory {
  /** How large the heap may grow. The node assumes that the same amount is available outside the heap. */
  readonly heapBytes: number
  /**
   * How many more bytes the process can safely retain, measured at the last full garbage collection. Returns
   * a new object after each such collection, so callers can detect a fresh measurement.
   */
  readonly spare: () => { readonly bytes: number }
  /** Requests a full garbage collection, unless one ran recently. */
  readonly collect: () => void
}

/** What the thread has done since some moment. All figures only grow. */
export interface ThreadTimes {
  /** Not idle in the event loop, by the clock. */
  readonly activeMs: number
  /** On a processor. */
  readonly cpuMs: number
  /** Waiting for a processor. Stays 0 if the system does not tell. */
  readonly runnableMs: number
  /** Paused by garbage collection. */
  readonly gcMs: number
  /** How often the process has been continued after a signal had stopped it. */
  readonly resumes: number
}

/** @category services */
export class Load extends Context.Service<
  Load,
  {
    readonly sample: Effect.Effect<{
      /** The 99th percentile of the event loop's delay, over the last few seconds. */
      readonly eventLoopP99Ms: number
      /** The event loop has just been mostly idle, so that delay is in the past. */
      readonly hasCaughtUp?: boolean
      /** The used fraction of the heap limit or of the container's memory limit, whichever is higher. */
      readonly heapRatio: number
    }>

    /** How many processors this process may use; the default weight of the node in placement. */
    readonly cores: number

    /** If absent, the node does not scale its limits to the available memory. */
    readonly memory?: Memory

    /** If absent, the node does not watch for stalls of its thread. */
    readonly thread?: () => ThreadTimes
  }
>()("@distri/core/cloud/Load") {
  /** An idle machine with one core, for tests and for platforms that cannot measure load. */
  static readonly layerNoop = Layer.succeed(
    Load,
    Load.of({ sample: Effect.succeed({ eventLoopP99Ms: 0, heapRatio: 0 }), cores: 1 })
  )
}
