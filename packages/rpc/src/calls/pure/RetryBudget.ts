/**
 * Limits retries to 10% of the calls of the last 10 seconds, plus a reserve of 10 retries (CL14).
 *
 * Without a budget, clients of a slow cloud send everything twice, and make it slower.
 */
export interface RetryBudget {
  /** The number of calls in each of the last 10 seconds, indexed by second modulo 10. */
  readonly calls: Float64Array
  /** The window's newest second: the highest `nowMs` so far, in whole seconds. */
  second: number
  /** Recent retries. The count decays by a tenth each second. */
  retries: number
}

const windowSeconds = 10
const retryRatio = 0.1
const reserveRetries = 10

export const make = (): RetryBudget => ({
  calls: new Float64Array(windowSeconds),
  second: 0,
  retries: 0
})

export const recordCall = (budget: RetryBudget, nowMs: number): void => {
  advance(budget, nowMs)
  const slot = budget.second % windowSeconds
  budget.calls[slot] = budget.calls[slot]! + 1
}

/** Takes one retry from the budget. Returns `false` if none is left. */
export const tryWithdraw = (budget: RetryBudget, nowMs: number): boolean => {
  advance(budget, nowMs)
  const calls = budget.calls.reduce((sum, count) => sum + count, 0)
  if (budget.retries >= calls * retryRatio + reserveRetries) return false
  budget.retries++
  return true
}

const advance = (budget: RetryBudget, nowMs: number): void => {
  const second = Math.floor(nowMs / 1000)
  if (second <= budget.second) return
  const elapsedSeconds = Math.min(second - budget.second, windowSeconds)
  for (let i = 1; i <= elapsedSeconds; i++) budget.calls[(budget.second + i) % windowSeconds] = 0
  budget.retries *= 1 - elapsedSeconds / windowSeconds
  budget.second = second
}
