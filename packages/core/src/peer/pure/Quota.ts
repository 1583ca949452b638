/**
 * The state machine of a grant's view quota: how a view (one access to the resource), or a change by the
 * owner, updates it.
 *
 * ```
 *   active --> exhausted | revoked | expired
 * ```
 *
 * An ended grant never becomes active again, because the cloud deletes the secret share that a viewer
 * needs to decrypt the resource (see `Grant.ts`).
 */
import { invariant } from "@distri/rpc/base/invariant"

export interface Quota {
  /** The total number of views allowed. */
  readonly limit: number
  /** The number of views so far. It never exceeds `limit` (PE1), and never decreases (PE5). */
  readonly used: number
  readonly isRevoked: boolean
  /** The expiry time by the replicated log's clock, or `null` for no expiry. */
  readonly expiresMs: number | null
}

export type TerminalState = "exhausted" | "revoked" | "expired"

/** A change by the owner. Omitted fields stay unchanged. */
export interface Change {
  /** The new `limit`. A value below `used` is raised to `used`. */
  readonly views?: number | undefined
  readonly expiresMs?: number | null | undefined
  /** If true, the other fields are ignored. */
  readonly revoke?: boolean | undefined
}

export const stateOf = (quota: Quota, nowMs: number): "active" | TerminalState => {
  invariant(quota.used <= quota.limit, "PE1: the views of a grant never exceed its limit")
  if (quota.isRevoked) return "revoked"
  if (quota.used === quota.limit) return "exhausted"
  return quota.expiresMs !== null && quota.expiresMs <= nowMs ? "expired" : "active"
}

/** Returns the quota after one more view, or the reason why the grant has ended. */
export const consumeView = (quota: Quota, nowMs: number): Quota | TerminalState => {
  const state = stateOf(quota, nowMs)
  return state === "active" ? { ...quota, used: quota.used + 1 } : state
}

/**
 * Returns the changed quota, or the reason why the grant has ended. Returns `quota` itself for a no-op, even
 * if the grant has ended. Revoking an ended grant is a no-op.
 */
export const change = (quota: Quota, requested: Change, nowMs: number): Quota | TerminalState => {
  const { expiresMs = quota.expiresMs, revoke = false, views = quota.limit } = requested
  const state = stateOf(quota, nowMs)
  if (revoke) return state === "active" ? { ...quota, isRevoked: true } : quota
  const limit = Math.max(views, quota.used)
  if (limit === quota.limit && expiresMs === quota.expiresMs) return quota
  return state === "active" ? { ...quota, limit, expiresMs } : state
}
