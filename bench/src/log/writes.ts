/**
 * The write workload of all contenders (the systems compared): values of 200 bytes under unique keys.
 *
 * After each run, the number of stored values must equal the number of acknowledged writes. A contender
 * that loses writes gets an error instead of a result.
 */
import type { RunLoad } from "../Benchmark.ts"

export const value = "v".repeat(200)

/** Returns a generator of unique keys. A random prefix keeps the keys of different processes apart. */
export const makeKeyGenerator = (): (() => string) => {
  const prefix = Math.random().toString(36).slice(2, 8)
  let counter = 0
  return () => `${prefix}-${String(counter++).padStart(9, "0")}`
}

/** Queries that are run against a contender after each run. */
export interface Queries {
  /** Returns the number of stored values. */
  readonly count: () => Promise<number>
  /** Returns the name of the leader's process, as given to `Programs.start`. Absent for a single server. */
  readonly leader?: () => Promise<string | undefined>
}

/** Checks the count after each run of `loop`, whose operation must end only once its value is committed. */
export const withCountCheck = async (
  loop: RunLoad,
  { count, leader }: Queries
): Promise<RunLoad> => {
  let expectedCount = await count()
  return async (load) => {
    const run = await loop(load)
    expectedCount += run.operations
    const storedCount = await count()
    if (storedCount !== expectedCount)
      throw new Error(`${expectedCount} writes were acknowledged, but ${storedCount} are stored`)
    return { ...run, leader: await leader?.() }
  }
}
