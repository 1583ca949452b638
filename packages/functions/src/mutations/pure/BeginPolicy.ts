/**
 * Decides where a round of a mutation runs its handler. `runMutation.ts` carries the step out, and `EndPolicy.ts`
 * decides what follows the run. The first matching row of the table wins.
 */

/** What is known about a call and its node when a round begins. */
export interface Facts {
  /** Who offers slots on this node now. A follower has none, nor has a node on JetStream. */
  readonly slots: "leader" | "engine" | "none"
  readonly isFirstRound: boolean
  /** The call has its turn for the hot keys. */
  readonly hasTurn: boolean
  /** A run of the call has left the serial order, or the last run of its handler has paused. */
  readonly wouldLeaveSerial: boolean
  /** How often the writes that a serial round has seen or made have failed to commit. */
  readonly lostSlots: number
}

export type Step =
  /** Run on the state at the end of the leader's log. */
  | "TakeLeaderSlot"
  /** Run between two commits of the engine. */
  | "AwaitEngineSlot"
  /** Like `AwaitEngineSlot`, unless the service keeps missing the cache (`CacheMisses.ts`). */
  | "AwaitEngineSlotIfCached"
  /** Run on a committed state. */
  | "RunOptimistic"

/** An engine's commit also fails for the wrong guess of another call, so a second slot is worth a try. */
const lostSlotsMax = { leader: 1, engine: 2, none: 0 }

export const decide = (round: Facts): Step => {
  if (round.lostSlots >= lostSlotsMax[round.slots]) return "RunOptimistic"
  // In its turn, even a handler that will pause needs a slot: only that shows the writes that have yet to commit.
  if (round.wouldLeaveSerial && !round.hasTurn) return "RunOptimistic"
  if (round.slots === "leader") return "TakeLeaderSlot"
  return round.isFirstRound ? "AwaitEngineSlotIfCached" : "AwaitEngineSlot"
}
