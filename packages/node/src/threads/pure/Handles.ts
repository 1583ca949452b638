/**
 * Tells the long-lived handles of a worker from the leftovers of its last call (TH18).
 *
 * A pool that connects during a call looks like a socket that the call has forgotten. So the call's end decides: a
 * handler that has succeeded is trusted to have opened it on purpose.
 */

export type Ending = "succeeded" | "failed" | "interrupted"

export interface Handle {
  /** A connection is a socket, a pipe, a child process, a port, or anything else that can deliver a reply. */
  readonly kind: "timeout" | "interval" | "connection"
  /** Whether the last call has opened it, rather than the layer or an earlier call. */
  readonly isOfCall: boolean
  /** Whether the fiber that has opened it was interrupted, or runs without an owner. */
  readonly isAbandoned: boolean
  /** Whether it only limits a `Promise.race`. Programs rarely clear such a timer. */
  readonly isRaceTimeout: boolean
  readonly delayMs: number
}

/** Pools and caches start such a timer in each call, to close what stays unused. */
const idleTimeoutMinMs = 5000

/** Whether `handle` may stay open during the next call. This assumes that no promise of the last call is pending. */
export const isLongLived = (handle: Handle, ending: Ending): boolean => {
  // An interrupted call may have left a callback that waits for a reply.
  if (!handle.isOfCall) return handle.kind !== "connection" || ending !== "interrupted"
  if (handle.isAbandoned || ending === "interrupted") return false
  if (handle.kind !== "timeout") return ending === "succeeded"
  return handle.isRaceTimeout || handle.delayMs >= idleTimeoutMinMs
}
