/**
 * The count of a grant: what a view and a change by the owner make of it.
 *
 * ```
 *   active --> exhausted | revoked | expired
 * ```
 *
 * No grant becomes active again, because its share is deleted when it ends.
 */
import { invariant } from "../../invariant.ts"

export interface Quota {
  readonly limit: number
  /** Invariant: used <= limit (PE1), and it never decreases (PE5). */
  readonly used: number
  readonly isRevoked: boolean
  /** In the time of the log. */
  readonly expiresMs: number | null
}

export type Ended = "exhausted" | "revoked" | "expired"

/** An absent field stays as it is. */
export interface Change {
  readonly views?: number | undefined
  readonly expiresMs?: number | null | undefined
  readonly revoke?: boolean | undefined
}

export const stateOf = (quota: Quota, nowMs: number): "active" | Ended => {
  invariant(quota.used <= quota.limit, "PE1: the views of a grant never exceed its limit")
  if (quota.isRevoked) return "revoked"
  if (quota.used === quota.limit) return "exhausted"
  return quota.expiresMs !== null && quota.expiresMs <= nowMs ? "expired" : "active"
}

/** The quota after one more view, or why there is none. */
export const view = (quota: Quota, nowMs: number): Quota | Ended => {
  const state = stateOf(quota, nowMs)
  return state === "active" ? { ...quota, used: quota.used + 1 } : state
}

/** The quota after the change, or why it is too late. Returns `quota` itself if nothing changes. */
export const change = (quota: Quota, wanted: Change, nowMs: number): Quota | Ended => {
  const { expiresMs = quota.expiresMs, revoke = false, views = quota.limit } = wanted
  const state = stateOf(quota, nowMs)
  if (revoke) return state === "active" ? { ...quota, isRevoked: true } : quota
  const limit = Math.max(views, quota.used)
  if (limit === quota.limit && expiresMs === quota.expiresMs) return quota
  return state === "active" ? { ...quota, limit, expiresMs } : state
}
