/**
 * Decides which node claims next from a queue with lanes. Of concurrent claims only one commits, so this saves wasted
 * plans, and keeps a distant node from always losing. No limit depends on it.
 *
 * While one node claims all that it may, the others wait. If it leaves work for lack of workers, they compete, and a
 * node that loses reserves the next claim.
 */

export interface LastClaim {
  readonly claimer?: string | undefined
  readonly leavesWork?: boolean | undefined
  readonly reservedBy?: string | undefined
}

/** Longer than the time between two claims of a busy node. */
const quietMs = 50
const reservationMs = 250

/** How long `self` should wait before it plans. `ageMs` has passed since `last` has changed. */
export const waitMsOf = (last: LastClaim, self: string, ageMs: number): number => {
  const { claimer = self, leavesWork, reservedBy } = last
  if (reservedBy !== undefined) return reservedBy === self ? 0 : reservationMs - ageMs
  return claimer === self || leavesWork === true ? 0 : quietMs - ageMs
}

/** For a node whose claim has lost against `last`. */
export const shouldReserve = ({ leavesWork, reservedBy }: LastClaim): boolean =>
  leavesWork === true && reservedBy === undefined
