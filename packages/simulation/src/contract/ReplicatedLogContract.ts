/**
 * The contract tests that every engine, an implementation of `ReplicatedLog`, must pass (RL1-RL14 and RL16).
 * Each test is an Effect that dies if the engine violates its rule. RL15 involves two clouds, and is left to
 * each engine's own tests.
 *
 * A test file provides the engine and runs each test in its own scope:
 *
 * ```ts
 * for (const { name, run } of tests({ open }))
 *   it.effect(name, () => Effect.scoped(run))
 * ```
 *
 * An engine may insert internal entries anywhere. The tests check the contents only of the entries that
 * `append` adds.
 */
import type { Engine, ContractTest } from "./protocol/ContractTest.ts"
import { appendTests } from "./suites/appending.ts"
import { lifecycleTests } from "./suites/lifecycle.ts"
import { readTests } from "./suites/reading.ts"
import { snapshotTests } from "./suites/snapshots.ts"
import { compactionTests } from "./suites/compaction.ts"

export type { Engine, ContractTest, Limits, Subject } from "./protocol/ContractTest.ts"

/**
 * Returns all contract tests for `engine`.
 *
 * @category constructors
 */
export const tests = <R>(engine: Engine<R>): ReadonlyArray<ContractTest<R>> => [
  ...appendTests(engine),
  ...readTests(engine),
  ...compactionTests(engine),
  ...snapshotTests(engine),
  ...lifecycleTests(engine)
]
