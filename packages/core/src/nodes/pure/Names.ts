/** Tells processes of one name apart, and says which of two has to end. */
import type { UpdateInfo } from "../../rpc/UpdateInfo.ts"

/** A process that was silent for so long loses its name. */
export const silentAfterMs = 10_000

type Process = Pick<UpdateInfo, "address" | "incarnation" | "state">

export const isSame = (one: Process, other: Process): boolean =>
  one.incarnation === other.incarnation && one.address === other.address

/** No two processes listen at one address: the later one is the same node, started again. */
export const isNextLife = (one: Process, before: Process): boolean =>
  one.address === before.address && one.incarnation > before.incarnation

const endsAnyway: ReadonlySet<string> = new Set(["draining", "stopped", "failed"])

/** Whether `own` ends because of `other`, which answers: not for one that ends, nor while it alone is ready. */
export const mustEnd = (own: Process, other: Process): boolean => {
  if (endsAnyway.has(other.state)) return false
  const isReady = own.state === "ready"
  if (isReady !== (other.state === "ready")) return !isReady
  // Both see the same two, so one of them stays.
  return own.incarnation === other.incarnation
    ? own.address > other.address
    : own.incarnation > other.incarnation
}
