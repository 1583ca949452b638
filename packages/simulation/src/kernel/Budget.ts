/** Limits on the cost of a run, so that a run that would never end fails with a named error. */

/**
 * @category configuration
 * @since 0.1.0
 */
export interface Budget {
  /** Tasks and timers of the whole run. Default 10,000,000. */
  readonly eventsMax: number
  /** Tasks at one instant of simulated time. Default 1,000,000. More is reported as a livelock. */
  readonly instantMax: number
  /** Real milliseconds. Default 60 s. */
  readonly realMs: number
}

export const defaultBudget: Budget = {
  eventsMax: 10_000_000,
  instantMax: 1_000_000,
  realMs: 60_000
}
