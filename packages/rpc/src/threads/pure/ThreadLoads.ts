/**
 * Chooses the node for a call of one threaded service, by the threads that each node has free.
 *
 * A caller counts its own calls exactly. It knows those of other callers from `ThreadStats`, which may be a moment
 * old. A batch keeps its tasks until a thread is free, so a fast node takes more of them, and tasks rarely wait behind a
 * long one while another node is idle.
 *
 * Source: Ousterhout et al., "Sparrow: distributed, low latency scheduling", on late binding.
 */
import * as Schema from "effect/Schema"
import type { NodeId } from "../../wire/UpdateInfo.ts"

export const PoolStats = Schema.Struct({
  /** Each with the number of threads that it may use. Clients do not see the services for nodes. */
  services: Schema.Array(Schema.Struct({ name: Schema.String, concurrency: Schema.Int })),
  /** The size to which the pool may grow. */
  threads: Schema.Int,
  busy: Schema.Int,
  /** The calls that wait for a thread. */
  queued: Schema.Int,
  /** The threads that have failed or were stopped by force, since the node started. */
  replaced: Schema.Int
})
export type PoolStats = typeof PoolStats.Type

/** One node, as one caller sees it. The functions here mutate it. */
export interface NodeLoad {
  readonly node: NodeId
  address: string
  /** 0 if the node has no threads for the service, has not answered, or has refused a call since. */
  threads: number
  /** This caller's calls in flight. */
  own: number
  /** The highest `own` since the node was last asked. Its answer may count that many. */
  ownPeak: number
  /** The running and queued calls of other callers. */
  others: number
  overloadedUntilMs: number
}

export const make = (node: NodeId, address: string): NodeLoad => ({
  node,
  address,
  threads: 0,
  own: 0,
  ownPeak: 0,
  others: 0,
  overloadedUntilMs: -Infinity
})

export const recordStart = (load: NodeLoad): void => {
  load.ownPeak = Math.max(load.ownPeak, ++load.own)
}

export const recordStats = (
  load: NodeLoad,
  service: string,
  pools: ReadonlyArray<Omit<PoolStats, "replaced">>
): void => {
  load.threads = 0
  for (const { busy, queued, services, threads } of pools) {
    const concurrency = services.find(({ name }) => name === service)?.concurrency
    if (concurrency === undefined) continue
    load.threads = concurrency
    load.others = Math.max(0, busy + queued - load.ownPeak - (threads - concurrency))
  }
}

/** Among the nodes with threads that `isEligible` accepts, the one with the fewest calls per thread. */
export const leastLoaded = (
  loads: Iterable<NodeLoad>,
  nowMs: number,
  isEligible: (load: NodeLoad) => boolean
): NodeLoad | undefined => {
  let best: NodeLoad | undefined
  for (const load of loads) {
    if (load.threads === 0 || nowMs < load.overloadedUntilMs || !isEligible(load)) continue
    if (best === undefined || scoreOf(load) < scoreOf(best)) best = load
  }
  return best
}

export const hasFreeThread = ({ others, own, threads }: NodeLoad): boolean => own + others < threads

const scoreOf = ({ others, own, threads }: NodeLoad) => (own + others + 1) / threads

/** A batch may queue about this much work for each thread, so that no thread waits for a round trip. */
const prefetchMs = 20
const callsPerThreadMax = 8

/**
 * Estimates the duration of a batch's long tasks: rises at once, and falls slowly. The shortest tasks end first, and
 * must not make a batch queue tasks behind long ones.
 */
export const nextTaskMs = (taskMs: number, sampleMs: number): number =>
  Math.max(sampleMs, 0.95 * taskMs)

/** A batch queues nothing before about 75 short tasks have ended in a row. */
export const initialTaskMs = 1000

/**
 * The node for the next task of a batch, or undefined if the task must wait. `taskMs` comes from `nextTaskMs`.
 *
 * If other callers keep all threads busy, the batch still queues tasks for half of them, or it could starve. It does
 * not while a node has yet to report its threads (`knowsAll`).
 */
export const chooseForBatch = (
  loads: ReadonlyArray<NodeLoad>,
  {
    knowsAll,
    nowMs,
    taskMs
  }: { readonly knowsAll: boolean; readonly nowMs: number; readonly taskMs: number }
): NodeLoad | undefined => {
  const depth = Math.min(callsPerThreadMax, 1 + Math.floor(prefetchMs / taskMs))
  const best = leastLoaded(loads, nowMs, ({ own, threads }) => own < threads * depth)
  if (best === undefined || hasFreeThread(best) || best.others === 0) return best
  let spare = 0
  for (const { own, threads } of loads) if (threads > 0) spare += threads / 2 - own
  return knowsAll && spare > 0 ? best : undefined
}
