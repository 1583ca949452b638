/**
 * Handles followers' responses at the leader (Raft §5.3), and advances the commit index (§5.4.2).
 *
 * `progress/Progress.ts` explains a follower's states.
 */
import { invariant } from "../invariant.ts"
import type { AppResp, HeartbeatResp } from "../Message.ts"
import type { Progress } from "../progress/Progress.ts"
import { confirmReads, releaseDeferredReads } from "../reading/read.ts"
import type { State } from "../State.ts"
import { broadcastAppend, sendAppend, sendTimeoutNow } from "./send.ts"

/**
 * Commits the last entry that a quorum has, if that entry is from the current term (RA6). An entry from an
 * earlier term can still be replaced even when a quorum has it (Raft figure 8). Returns whether the commit
 * index advanced.
 */
export const advanceCommit = (state: State): boolean => {
  const index = state.tracker.quorumIndex()
  if (index <= state.log.commit) return false
  if (!state.log.maybeCommit(index, state.term)) return false
  releaseDeferredReads(state)
  return true
}

export const onAppendResponse = (state: State, message: AppResp): void => {
  const progress = state.tracker.get(message.from)
  if (progress === undefined) return
  progress.recentActive = true
  // Only a rejection has a `hint`: the follower's last entry that can still match.
  if (message.hint !== undefined) onRejected(state, progress, message.index, message.hint)
  else onAccepted(state, progress, message)
}

/**
 * Searches backwards for the entry at which the logs match. Skips the leader's entries whose term is above
 * the hint's, since they cannot match, instead of going back one entry at a time (Raft §5.3, at its end).
 */
const onRejected = (
  state: State,
  progress: Progress,
  rejectedIndex: number,
  hint: NonNullable<AppResp["hint"]>
): void => {
  const matchHint =
    hint.term > 0 ? state.log.findConflictByTerm(hint.index, hint.term).index : hint.index
  if (!progress.maybeDecrease(rejectedIndex, matchHint)) return
  if (progress.state === "replicate") progress.becomeProbe()
  sendAppend(state, progress, /* sendIfEmpty */ true)
}

/** Also handles the acknowledgement that the leader sends to itself once its entries are on disk. */
const onAccepted = (state: State, progress: Progress, message: AppResp): void => {
  const { index, from } = message
  invariant(index <= state.log.lastIndex, "RA4: a follower has no entries that its leader lacks")
  const hasAdvanced = progress.maybeUpdate(index)
  const confirmsProbe = progress.match === index && progress.state === "probe"
  if (!hasAdvanced && !confirmsProbe) return
  resumeReplication(state, progress, index)
  const isSelf = from === state.id
  if (advanceCommit(state)) {
    broadcastAppend(state)
  } else if (!isSelf && progress.canBumpCommit(state.log.commit)) {
    sendAppend(state, progress, /* sendIfEmpty */ true)
  }
  if (isSelf) return
  // Fewer messages are in flight now, so several more may fit within the limit.
  while (sendAppend(state, progress, /* sendIfEmpty */ false)) {}
  if (from === state.transferee && progress.match === state.log.lastIndex) {
    sendTimeoutNow(state, from)
  }
}

/** The follower's log matches at `index`: from here on entries may flow without waiting for responses. */
const resumeReplication = (state: State, progress: Progress, index: number): void => {
  if (progress.state === "probe") progress.becomeReplicate()
  else if (progress.state === "replicate") progress.inflights.freeUpTo(index)
  else if (progress.match + 1 >= state.log.firstIndex) {
    // The state is `snapshot`, and the follower has caught up with the retained log, with or without the
    // snapshot that was sent. `becomeProbe` caps `sentCommit`, which `becomeReplicate` does not.
    progress.becomeProbe()
    progress.becomeReplicate()
  }
}

export const onHeartbeatResponse = (state: State, message: HeartbeatResp): void => {
  const progress = state.tracker.get(message.from)
  if (progress === undefined) return
  progress.recentActive = true
  progress.isFlowPaused = false
  // The follower is reachable, so probe for entries that may have been lost.
  if (progress.match < state.log.lastIndex || progress.state === "probe") {
    sendAppend(state, progress, /* sendIfEmpty */ true)
  }
  // `read` echoes the sequence number of the last read that waited for a quorum, or is 0.
  if (message.read > 0) {
    state.reads.acknowledge(message.from, message.read)
    confirmReads(state)
  }
}
