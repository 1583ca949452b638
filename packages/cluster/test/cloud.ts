/** The platform of nodes in memory, for tests in simulated time. */
import { Load, MemoryTransport } from "@distri/core"
import { Effect, Layer } from "effect"
import { SeededRandom } from "../../harness/seededRandom.ts"

export const Platform = Layer.mergeAll(MemoryTransport.layer, Load.layerNoop, SeededRandom)

/** Repeats `read` until its result satisfies `until`. */
export const eventually = <A, E, R>(read: Effect.Effect<A, E, R>, until: (value: A) => boolean) =>
  Effect.repeat(Effect.delay(read, "50 millis"), { until })
