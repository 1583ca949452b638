/**
 * The candidate's side of an election (Raft §5.2; Ongaro's dissertation §9.6 for the pre-vote, a trial
 * election that starts no term): decides whether to campaign, requests votes and counts them.
 */
import { isVoter } from "../membership/Configuration.ts"
import type { VoteResp } from "../Message.ts"
import { broadcastAppend } from "../replication/send.ts"
import type { State } from "../State.ts"
import { commitPosition } from "./vote.ts"
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from "./roles.ts"

/** Learners and removed nodes never lead, nor does a node that is installing a snapshot. */
export const isPromotable = (state: State): boolean => {
  const self = state.tracker.get(state.id)
  return self !== undefined && !self.isLearner && !state.log.hasPendingSnapshot
}

/**
 * Starts an election if this node is eligible. `isTransfer` means that the current leader asked for the
 * election: there is no pre-vote, and voters consider the request although that leader is alive.
 */
export const campaign = (state: State, isTransfer: boolean): void => {
  if (state.role === "leader" || !isPromotable(state)) return
  // RA16: until a committed membership change is applied, this node would ask the wrong voters.
  if (state.log.hasUnappliedConfChange()) return
  if (state.config.preVote && !isTransfer) {
    becomePreCandidate(state)
    requestVotes(state, "PreVote")
  } else {
    becomeCandidate(state)
    requestVotes(state, "Vote", isTransfer)
  }
}

/**
 * A vote request states the candidate's term and last entry, so it is sent only when both are durable.
 * Otherwise a crash could lose both, and a late grant could elect the restarted node in the same term with
 * a shorter log. A pre-vote is not binding and is sent immediately.
 */
const requestVotes = (state: State, tag: "Vote" | "PreVote", transfer = false): void => {
  const { id: from, log, outbox } = state
  const { lastIndex, lastTerm } = log
  const isPreVote = tag === "PreVote"
  // A pre-vote asks about the term that the real election would start.
  const term = isPreVote ? state.term + 1 : state.term
  // Tells the voters of a committed membership change that they may have missed (see `Message.ts`).
  const commitFields = commitPosition(state)
  for (const { id: to } of state.tracker.progress) {
    if (!isVoter(state.configuration, to)) continue
    if (to === from) {
      // The candidate's own vote, like any vote, counts only when it is durable.
      outbox.sendAfterPersist({
        _tag: isPreVote ? "PreVoteResp" : "VoteResp",
        from,
        to,
        term,
        granted: true,
        // A granted vote needs no commit position.
        commit: 0,
        commitTerm: 0
      })
    } else {
      const request = { _tag: tag, from, to, term, lastIndex, lastTerm, transfer, ...commitFields }
      if (isPreVote) outbox.send(request)
      else outbox.sendAfterPersist(request)
    }
  }
}

/** Counts a response to this candidate or pre-candidate. Ignores one for the other phase, which is stale. */
export const onVoteResponse = (state: State, message: VoteResp): void => {
  const expectedTag = state.role === "preCandidate" ? "PreVoteResp" : "VoteResp"
  if (message._tag !== expectedTag) return
  state.tracker.recordVote(message.from, message.granted)
  const { result } = state.tracker.tally()
  if (result === "lost") becomeFollower(state, state.term, undefined)
  if (result !== "won") return
  if (state.role === "preCandidate") {
    becomeCandidate(state)
    requestVotes(state, "Vote")
  } else {
    becomeLeader(state)
    broadcastAppend(state)
  }
}
