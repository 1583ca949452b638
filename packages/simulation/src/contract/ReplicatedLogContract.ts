/**
 * The contract tests that every implementation ("engine") of `ReplicatedLog` must pass (RL1-RL14 and RL16).
 * Each test is an Effect that dies if the engine violates the rule.
 *
 * A test file provides the engine and runs each test in its own scope:
 *
 * ```ts
 * for (const { law, name } of laws({ open }))
 *   it.effect(name, () => Effect.scoped(law))
 * ```
 *
 * An engine may insert internal entries anywhere. The tests look only at commands, and count from the log's
 * position when it was opened.
 */
import type { Engine, Law } from "./Law.ts"
import { ofAppending } from "./laws/appending.ts"
import { ofEnds } from "./laws/ends.ts"
import { ofReading } from "./laws/reading.ts"
import { ofSnapshots } from "./laws/snapshots.ts"
import { ofTrimming } from "./laws/trimming.ts"

export type { Engine, Law, Limits, Subject } from "./Law.ts"

/**
 * Returns all contract tests for `engine`.
 *
 * @category constructors
 * @since 0.1.0
 */
export const laws = <R>(engine: Engine<R>): ReadonlyArray<Law<R>> => [
  ...ofAppending(engine),
  ...ofReading(engine),
  ...ofTrimming(engine),
  ...ofSnapshots(engine),
  ...ofEnds(engine)
]
