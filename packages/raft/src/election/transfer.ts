/**
 * Transfers leadership (Ongaro's dissertation, §3.10): the leader brings the target up to date, then asks it
 * with a `TimeoutNow` message to start an election.
 */
import type { IncarnationId } from "../IncarnationId.ts"
import { sendAppend, sendTimeoutNow } from "../replication/send.ts"
import type { State } from "../State.ts"

/**
 * A leader starts the transfer, and a follower forwards the request. If no leader is known, does nothing.
 */
export const requestTransfer = (state: State, to: IncarnationId): void => {
  if (state.role === "leader") return startTransfer(state, to)
  if (state.role !== "follower" || state.leader === undefined) return
  const { id, leader, term } = state
  state.outbox.send({ _tag: "TransferLeader", from: id, to: leader, term, transferee: to })
}

/**
 * During a transfer the leader rejects proposals, so that the target can catch up. The transfer is aborted
 * after `electionTicks` (see `tick.ts`), or when another target is requested. A transfer to the leader itself
 * only aborts the one in progress.
 */
export const startTransfer = (state: State, to: IncarnationId): void => {
  const progress = state.tracker.get(to)
  if (progress === undefined || progress.isLearner) return
  if (state.transferee === to) return
  state.transferee = undefined
  if (to === state.id) return
  state.electionElapsed = 0
  state.transferee = to
  // `match` is the highest index that the target is known to have.
  if (progress.match === state.log.lastIndex) sendTimeoutNow(state, to)
  else sendAppend(state, progress, true)
}
