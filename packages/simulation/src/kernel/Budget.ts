/** Limits on the cost of a simulated run. Beyond one, the run fails with `BudgetExceeded` or `Livelock`. */

export interface Budget {
  /** How many events (scheduler tasks and timers) the whole run may execute. Default 10,000,000. */
  readonly eventsMax: number
  /**
   * How many events may execute at one instant of simulated time. Default 1,000,000. More is reported as a
   * livelock.
   */
  readonly instantMax: number
  /**
   * How much wall-clock time the run may take. By default there is no limit, so that the result does not depend on
   * the machine's speed.
   */
  readonly realMs: number
}

export const defaultBudget: Budget = {
  eventsMax: 10_000_000,
  instantMax: 1_000_000,
  realMs: Infinity
}
