/** The result of `Sim.run`. */
import type { Operation } from "../checker/Operation.ts"
import type { Fault } from "./Fault.ts"

/**
 * A rule that did not hold.
 *
 * @category models
 * @since 0.1.0
 */
export interface Broken {
  readonly rule: string
  readonly detail: string
  /** Simulated milliseconds since the start. */
  readonly atMs: number
}

/**
 * @category models
 * @since 0.1.0
 */
export interface Report<Input = unknown, Output = unknown> {
  readonly seed: number
  readonly interleave: number
  readonly nodes: number
  readonly clients: number
  /** The violations. Empty if the run passed. */
  readonly broken: ReadonlyArray<Broken>
  /** The hash of all events, in order. Runs with equal hashes are considered identical. */
  readonly hash: string
  readonly events: number
  readonly simulatedMs: number
  /** The most rounds of `untilEnd` that one client began. */
  readonly rounds: number
  /** The last 50 lines of the journal: calls, faults, process starts and ends, and log messages. */
  readonly lastEvents: ReadonlyArray<string>
  /** What the clients recorded. */
  readonly history: ReadonlyArray<Operation<Input, Output>>
  readonly faults: ReadonlyArray<Fault>
}
