/**
 * The values that all contenders write: 200 bytes, each under a key of its own.
 *
 * After each run, the number of stored values must equal the number of acknowledged writes. A contender
 * that loses writes gets an error instead of a result.
 */
import type * as Effect from "effect/Effect"
import type { Load, Run } from "../Benchmark.ts"
import { withFibers, withPromises } from "../closedLoop.ts"

export const value = "v".repeat(200)

/** Returns a generator of unique keys. A random prefix keeps the keys of different processes apart. */
export const makeKeys = (): (() => string) => {
  const process = Math.random().toString(36).slice(2, 8)
  let at = 0
  return () => `${process}-${String(at++).padStart(9, "0")}`
}

/** Queries that are run against a contender after each run. */
export interface Queries {
  /** Returns the number of stored values. */
  readonly count: () => Promise<number>
  /** Returns the name of the leader's program. Absent for a single server. */
  readonly leader?: () => Promise<string | undefined>
}

/** `write` succeeds once the value is committed. */
export const promises = (write: () => Promise<unknown>, queries: Queries) =>
  checked(withPromises(write), queries)

/** Like `promises`, for a write that is an Effect. */
export const fibers = <E>(write: Effect.Effect<unknown, E>, queries: Queries) =>
  checked(withFibers(write), queries)

const checked = async (
  loop: (load: Load) => Promise<Run>,
  { count, leader }: Queries
): Promise<(load: Load) => Promise<Run>> => {
  let acknowledged = await count()
  return async (load) => {
    const run = await loop(load)
    acknowledged += run.operations
    const found = await count()
    if (found !== acknowledged) throw new Error(`${found} values, and ${acknowledged} acknowledged`)
    return { ...run, leader: await leader?.() }
  }
}
