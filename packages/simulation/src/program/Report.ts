/** The result of `Sim.run`. */
import type { Operation } from "../checker/Operation.ts"
import type { Fault } from "./Fault.ts"

/**
 * `rule` names the failed check, or a built-in failure such as "Livelock".
 *
 * @category models
 */
export interface Violation {
  readonly rule: string
  readonly detail: string
  /** Simulated milliseconds since the start. */
  readonly atMs: number
}

/** @category models */
export interface Report<Input = unknown, Output = unknown> {
  readonly seed: number
  /** The seed that chose the order of ready fibers and timers. */
  readonly interleave: number
  /** The numbers of nodes and of clients. */
  readonly nodes: number
  readonly clients: number
  /** Empty if the run passed. */
  readonly violations: ReadonlyArray<Violation>
  /** The hash of what happened in the run, in order. Runs with equal hashes are considered identical. */
  readonly hash: string
  /** The number of scheduler callbacks and timers that were dispatched. Unrelated to `lastEvents`. */
  readonly events: number
  readonly simulatedMs: number
  /** The highest number of rounds (iterations of `SimClient.untilEnd`) that any client started. */
  readonly rounds: number
  /** The last 50 lines of the run's trace: calls, faults, process starts and ends, and log messages. */
  readonly lastEvents: ReadonlyArray<string>
  /** What the clients recorded. */
  readonly history: ReadonlyArray<Operation<Input, Output>>
  /** The faults that were scheduled for the run. */
  readonly faults: ReadonlyArray<Fault>
  /** Those of `faults` that `canLose` forbade, or that the cloud did not promise to survive. */
  readonly skipped: ReadonlyArray<Fault>
}
