/**
 * Transfers leadership (Ongaro's dissertation, §3.10): the leader brings the transferee up to date, then asks
 * it with a `TimeoutNow` message to start an election.
 */
import type { IncarnationId } from "../IncarnationId.ts"
import { sendAppend, sendTimeoutNow } from "../replication/send.ts"
import type { State } from "../State.ts"

/** A leader starts the transfer, and a follower forwards the request. If no leader is known, does nothing. */
export const requestTransfer = (state: State, transferee: IncarnationId): void => {
  if (state.role === "leader") return startTransfer(state, transferee)
  if (state.role !== "follower" || state.leader === undefined) return
  const { id, leader, term } = state
  state.outbox.send({ _tag: "TransferLeader", from: id, to: leader, term, transferee })
}

/**
 * During a transfer the leader rejects proposals, so that the transferee can catch up. The transfer is
 * aborted after `electionTicks` (see `tick.ts`), or when another transferee is requested. A transfer to the
 * leader itself only aborts the one in progress.
 */
export const startTransfer = (state: State, transferee: IncarnationId): void => {
  const progress = state.tracker.get(transferee)
  if (progress === undefined || progress.isLearner) return
  if (state.transferee === transferee) return
  if (transferee === state.id) {
    state.transferee = undefined
    return
  }
  state.electionElapsed = 0
  state.transferee = transferee
  // `match` is the highest index that the transferee is known to have.
  if (progress.match === state.log.lastIndex) sendTimeoutNow(state, transferee)
  else sendAppend(state, progress, /* sendIfEmpty */ true)
}
