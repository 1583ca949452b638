/** Types and assertions for the contract tests of `ReplicatedLog`, which every implementation must pass. */
import type { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"

type Log = ReplicatedLog["Service"]

/**
 * The log under test, as seen from the leader and from another node. Both may be the same node.
 *
 * @category models
 */
export interface Subject {
  readonly leader: Log
  readonly other: Log
}

/** @category models */
export interface Limits {
  /** The size of uncompacted entries at which the log rejects appends. Default: the engine's own. */
  readonly retainedMaxBytes?: number
}

/**
 * An implementation of `ReplicatedLog` under test. `R`: the services that it needs, shared between tests.
 *
 * @category models
 */
export interface Engine<R = never> {
  /** Starts an empty log. */
  readonly open: (limits?: Limits) => Effect.Effect<Subject, never, Scope.Scope | R>
  /**
   * Stops all nodes of the last opened log at once, and restarts them from their persisted state. If it is
   * omitted, restarts are not tested.
   */
  readonly reopen?: Effect.Effect<Subject, never, Scope.Scope | R>
  /** Sets the clock that timestamps entries. Omit it if the test cannot control that clock. */
  readonly setTime?: (ms: number) => Effect.Effect<void>
}

/** @category models */
export interface ContractTest<R = never> {
  readonly name: string
  readonly run: Effect.Effect<void, unknown, Scope.Scope | R>
}

export const contractTest = <R>(
  name: string,
  body: () => Generator<Effect.Effect<unknown, unknown, Scope.Scope | R>, void, never>
): ContractTest<R> => ({ name, run: Effect.gen(body as never) })

/** Thrown when an assertion of a contract test fails. */
class ContractViolation extends Error {
  override readonly name = "ContractViolation"
}

export function assert(condition: boolean, expectation: string): asserts condition {
  if (!condition) throw new ContractViolation(expectation)
}

/** Compares the values as JSON text, so the order of keys matters. */
export const assertEqual = (actual: unknown, expected: unknown, expectation: string): void => {
  const [actualJson, expectedJson] = [JSON.stringify(actual), JSON.stringify(expected)]
  assert(
    actualJson === expectedJson,
    `${expectation}: expected ${expectedJson}, found ${actualJson}`
  )
}
