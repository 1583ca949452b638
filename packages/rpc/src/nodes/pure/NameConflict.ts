/** Distinguishes two processes that use the same node name, and decides which of them must stop. */
import type { UpdateInfo } from "../../wire/UpdateInfo.ts"

/** The lease on a name: a process that is silent for this long loses it. */
export const silentAfterMs = 10_000

/** `incarnation` is the start time of the process here, unlike the incarnation in a member's id. */
type Process = Pick<UpdateInfo, "address" | "incarnation" | "state">

export const isSame = (one: Process, other: Process): boolean =>
  one.incarnation === other.incarnation && one.address === other.address

/** Two processes cannot listen at one address, so a higher incarnation at the same address is a restart. */
export const isRestart = (current: Process, previous: Process): boolean =>
  current.address === previous.address && current.incarnation > previous.incarnation

const stoppingStates: ReadonlySet<string> = new Set(["draining", "stopped", "failed"])

/**
 * Whether `own` must stop in favour of the running process `other`. Never if `other` is already stopping. If
 * only one of the two is ready, that one keeps the name; otherwise the older one does.
 */
export const mustStop = (own: Process, other: Process): boolean => {
  if (stoppingStates.has(other.state)) return false
  const isReady = own.state === "ready"
  if (isReady !== (other.state === "ready")) return !isReady
  // Both processes make the same comparison, so exactly one of them stops.
  return own.incarnation === other.incarnation
    ? own.address > other.address
    : own.incarnation > other.incarnation
}
