/**
 * Decides whether a node should claim a run. A _claim_ is `LEASE/NUMBER`: it names the lease of the run's owner,
 * and is new for each replay. A run without a live owner is taken by the owner of its shard.
 */

/** What the decision reads of a stored run. */
interface Run {
  readonly state: string
  readonly claim: string | null
  readonly at: number
  readonly by?: string | undefined
}

/** What a node knows. */
export interface View {
  readonly nowMs: number
  /** Its own lease. */
  readonly lease: string | undefined
  readonly liveLeases: ReadonlySet<string>
  /** Differs for each process, and for each set of workflows that it has had. */
  readonly self: string
  readonly ownsShard: boolean
  readonly isReplaying: boolean
}

export const leaseOf = (claim: string): string => claim.slice(0, claim.indexOf("/"))

export const isDue = ({ at, by, claim, state }: Run, view: View): boolean => {
  if (claim !== null && leaseOf(claim) === view.lease) return !view.isReplaying
  if (!view.ownsShard) return false
  if (claim !== null) return !view.liveLeases.has(leaseOf(claim))
  if (state === "suspended") return at <= view.nowMs
  return state === "running" || (state === "waiting" && by !== view.self)
}
