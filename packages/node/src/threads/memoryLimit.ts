/**
 * Enforces the memory limits of a worker, by measuring it from the node (TH5). `pure/MemoryBudget.ts` has the rules.
 *
 * V8's own limit does not serve. It ignores buffers and native memory, and if one large allocation crosses it, as when
 * an array or a map grows, V8 aborts the whole process. So that limit is set far above ours, as a last resort.
 */
import * as Effect from "effect/Effect"
import type { ResourceLimits } from "node:worker_threads"
import { residentBytes } from "../process/memory.ts"
import { memoryLimitBytes } from "../process/processLimits.ts"
import * as MemoryBudget from "./pure/MemoryBudget.ts"

export interface Gauge {
  /** The resident memory of a process, or the heap and buffers of a thread. */
  readonly measure: Effect.Effect<number>
  readonly collectGarbage: Effect.Effect<unknown>
  /** As of the last measurement. `--max-old-space-size` overrides the `resourceLimits` of every thread. */
  isNearHeapLimit?: boolean
}

const mebibyte = 2 ** 20
const checkInterval = "50 millis"
/** V8 frees buffers in the background, so their memory may count until a later collection. */
const collectionsMax = 3
/** A thread cannot collect while it is in native code. */
const collectTimeout = "5 seconds"

export const resourceLimitsFor = (limitBytes: number): ResourceLimits => ({
  maxOldGenerationSizeMb: Math.ceil((2 * limitBytes) / mebibyte) + 4096,
  // Small, because each thread has its own.
  maxYoungGenerationSizeMb: 12
})

/** Of all pools and nodes in this process, since they share its container. */
const processes = new Set<MemoryBudget.Usage>()

const nearHeapLimit: MemoryBudget.Excess = {
  reason: "it may use half of the process's --max-old-space-size",
  isCritical: false
}

/** Node.js may be built without the inspector, and the permission model may deny it. */
export const canCollectGarbage = (): boolean =>
  process.features.inspector && process.permission?.has("inspector") !== false

/** Waits until the worker holds too much memory, and returns the reason. `pause` precedes each measurement. */
export const awaitExcess = Effect.fnUntraced(function* (
  gauge: Gauge,
  usage: MemoryBudget.Usage & { bytes: number },
  pause: Effect.Effect<unknown>
) {
  if (usage.isolation === "process") processes.add(usage)
  yield* Effect.addFinalizer(() => Effect.sync(() => processes.delete(usage)))
  const memoryBytes = memoryLimitBytes()
  const check = Effect.map(gauge.measure, (bytes) => {
    usage.bytes = bytes
    const machine = { memoryBytes, nodeBytes: residentBytes(), processes: Array.from(processes) }
    const excess = MemoryBudget.excessOf(usage, machine)
    // Without a collection, only a critical excess is certainly not garbage.
    if (excess !== undefined && (excess.isCritical || canCollectGarbage())) return excess
    return gauge.isNearHeapLimit ? nearHeapLimit : undefined
  })
  const checkLater = Effect.delay(check, checkInterval)
  const collect = Effect.timeoutOrElse(Effect.andThen(gauge.collectGarbage, check), {
    duration: collectTimeout,
    orElse: () => Effect.map(check, (excess) => excess && { ...excess, isCritical: true })
  })
  const awaitCritical = Effect.repeat(checkLater, { until: (excess) => !!excess?.isCritical })
  const recheck = canCollectGarbage() ? Effect.raceFirst(collect, awaitCritical) : checkLater

  for (;;) {
    let excess = yield* Effect.andThen(pause, checkLater)
    for (let count = 0; excess?.isCritical === false && count < collectionsMax; count++)
      excess = yield* recheck
    if (excess !== undefined) return excess.reason
  }
}, Effect.scoped)
