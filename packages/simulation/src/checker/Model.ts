/**
 * A sequential specification: the results that an object returns when operations run one at a time.
 *
 * A history is linearizable if its operations can be put in an order that respects real time and in which the
 * model returns every observed result.
 */
import type { Operation } from "./Operation.ts"

/**
 * The result that the caller received. It is wrapped so that `undefined` is a valid result.
 *
 * @category models
 */
export interface Outcome<Output> {
  readonly value: Output
}

/**
 * Returned by `Model.step` when the observed outcome cannot occur in the given state.
 *
 * @category models
 */
export const impossible: unique symbol = Symbol("impossible")

/**
 * The specification of one object, or of many that are told apart by `partition`. All functions are pure and
 * deterministic; states are never changed in place.
 *
 * @category models
 */
export interface Model<State, Input, Output> {
  /**
   * Returns the state before the first operation. The checker may search a partition several times, and calls
   * this at the start of each search, so it may allocate data that all states of that search share. A model
   * may look ahead in `operations` to prune steps that a later operation contradicts.
   */
  readonly initial: (
    partition: string,
    operations: ReadonlyArray<Operation<Input, Output>>
  ) => State
  /**
   * Returns the state after the operation, or `impossible`. If `outcome` is undefined, the client received no
   * result, and any result is acceptable.
   */
  readonly step: (
    state: State,
    input: Input,
    outcome: Outcome<Output> | undefined
  ) => State | typeof impossible
  /**
   * States with equal keys (compared as in a `Map`) are the same state. Default: the state itself, which
   * suits primitives. Without `key`, objects are compared by identity: the search is slower, but still
   * correct.
   */
  readonly key?: (state: State) => unknown
  /**
   * Whether this operation with this outcome always leaves the state unchanged. Default: false. Returning
   * true speeds up the search; if the state does change, the checker reports `ModelFailed`.
   */
  readonly onlyReads?: (input: Input, outcome: Outcome<Output> | undefined) => boolean
  /** Operations of different partitions never influence each other. Default: one partition, "". */
  readonly partition?: (input: Input) => string
  /** Formats an operation for a report. Default: its input and its outcome as JSON. */
  readonly describe?: (input: Input, outcome: Outcome<Output> | undefined) => string
  /** Formats a state for a report. Default: JSON. */
  readonly describeState?: (state: State) => string
}
