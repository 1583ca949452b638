/**
 * Outlier detection, a circuit breaker per node and service: placement skips (ejects) a node that keeps
 * failing. Later the breaker is half-open, and lets one trial request through.
 *
 * ```
 *   healthy ──5 failures in a row──> ejected (1 s, doubling to 30 s) ──time──> due ──request──> half-open
 *    ^                                ^                                                           │
 *    └── a success, in any state      └──────────────────────────────────────── a failure ────────┘
 * ```
 */
const failuresToEject = 5
const baseEjectionMs = 1_000
const ejectionMaxMs = 30_000
const trialTimeoutMs = ejectionMaxMs

export interface Outlier {
  consecutiveFailures: number
  /** The number of ejections since the node's last successful request. 0: the node is healthy. */
  ejections: number
  /** When the ejection ends, or when a trial without a result times out. */
  ejectedUntilMs: number
  /** Whether a trial request has started and has no result yet. */
  isHalfOpen: boolean
}

export const make = (): Outlier => ({
  consecutiveFailures: 0,
  ejections: 0,
  ejectedUntilMs: 0,
  isHalfOpen: false
})

export const isEjected = (outlier: Outlier, nowMs: number): boolean =>
  outlier.ejections > 0 && nowMs < outlier.ejectedUntilMs

/** Whether the ejection has ended, so that the next request is a trial. */
export const isDueForTrial = (outlier: Outlier, nowMs: number): boolean =>
  outlier.ejections > 0 && nowMs >= outlier.ejectedUntilMs

/** If a trial is due, this request becomes the trial, and the node stays ejected for other requests. */
export const recordStart = (outlier: Outlier, nowMs: number): void => {
  if (!isDueForTrial(outlier, nowMs)) return
  outlier.isHalfOpen = true
  outlier.ejectedUntilMs = nowMs + trialTimeoutMs
}

export const recordSuccess = (outlier: Outlier): void => {
  outlier.consecutiveFailures = 0
  outlier.ejections = 0
  outlier.isHalfOpen = false
}

/** Failures of requests sent before an ejection do not extend it: they belong to the same incident. */
export const recordFailure = (outlier: Outlier, nowMs: number): void => {
  outlier.consecutiveFailures++
  if (outlier.consecutiveFailures < failuresToEject) return
  if (!outlier.isHalfOpen && isEjected(outlier, nowMs)) return
  outlier.ejectedUntilMs = nowMs + Math.min(ejectionMaxMs, baseEjectionMs * 2 ** outlier.ejections)
  outlier.ejections++
  outlier.isHalfOpen = false
}

/** The request was rejected or cancelled. If it was a trial, the next request becomes the trial. */
export const recordInconclusive = (outlier: Outlier, nowMs: number): void => {
  if (!outlier.isHalfOpen) return
  outlier.isHalfOpen = false
  outlier.ejectedUntilMs = nowMs
}
