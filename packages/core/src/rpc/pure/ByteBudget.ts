/**
 * Shares the bytes of bodies and answers among connections, so that a few cannot lock the others out (LI7).
 *
 * A connection may use what is free, except for a reserve. The reserve is for connections that hold no more
 * than their share. The size of an answer is known only once it exists, so answers can exceed the budget.
 */
import { type Account, accountOf, lastMovedMs, type State, type Ticket } from "./AdmissionState.ts"

/** Parts of `heldBytesMax`. */
const share = 1 / 64
const reserve = 1 / 16

/** How long a transfer may stand still while other requests are refused. */
const stalledAfterMs = 2000

const isWithinShare = ({ limits }: State, account: Account, bytes: number) =>
  account.bytes + account.replyBytes + bytes <= share * limits.heldBytesMax

export const takesBody = (state: State, account: Account, bytes: number): boolean => {
  const { heldBytes, limits, replyBytes } = state
  const free = limits.heldBytesMax - heldBytes - bytes
  if (isWithinShare(state, account, bytes))
    return free >= 0 && replyBytes <= 2 * limits.heldBytesMax
  return free - replyBytes >= (heldBytes === 0 ? 0 : reserve * limits.heldBytesMax)
}

/** Whether to keep an answer that could be made again. Many reads start before the first has a size. */
export const takesAnswer = (state: State, id: number): boolean => {
  if (state.replyBytes <= 1.5 * state.limits.heldBytesMax) return true
  const { connection, lane } = state.tickets.get(id)!
  return isWithinShare(state, accountOf(state, lane, connection), 0)
}

/** One request of each connection that neither sends what it announced nor reads what it asked for. */
export const stalled = (state: State, nowMs: number): Iterable<Ticket> => {
  const found = new Map<number, Ticket>()
  for (const ticket of state.tickets.values()) {
    const { connection, lane, phase, transferMs } = ticket
    if (!lane.counted || (phase !== "uploading" && phase !== "replying")) continue
    // An answer may wait behind those of any service.
    const movedMs = lastMovedMs(state, connection)
    if (nowMs - Math.max(transferMs, movedMs) >= stalledAfterMs) found.set(connection, ticket)
  }
  return found.values()
}
