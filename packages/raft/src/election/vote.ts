/** The voter's side of an election (Raft §5.2, §5.4.1). */
import type { LogIndex, Term } from "../LogIndex.ts"
import type { Vote, VoteResp } from "../Message.ts"
import type { State } from "../State.ts"
import { becomeFollower } from "./roles.ts"

/**
 * While its leader is alive, a voter ignores vote requests (Ongaro's dissertation, §4.2.3), so that a node
 * that missed some heartbeats cannot depose the leader. Requests for a leadership transfer are exempt.
 * This needs `checkQuorum`, which makes a leader step down once it has lost its quorum.
 */
export const ignoresVoteRequest = (state: State, message: Vote): boolean =>
  state.config.checkQuorum &&
  !message.transfer &&
  state.leader !== undefined &&
  state.electionElapsed < state.config.electionTicks

/**
 * Grants at most one vote per term (RA1, RA8), and only if the candidate's log is at least as up to date as
 * the local log (RA4). A pre-vote (a trial election) is not binding. Learners respond too, because a learner
 * may not know yet that it was promoted.
 */
export const onVoteRequest = (state: State, message: Vote): void => {
  const mayVote =
    state.vote === message.from ||
    (state.vote === undefined && state.leader === undefined) ||
    (message._tag === "PreVote" && message.term > state.term)
  const isLogUpToDate = state.log.isUpToDate(message.lastIndex, message.lastTerm)
  const granted = mayVote && isLogUpToDate
  if (granted && message._tag === "Vote") {
    state.electionElapsed = 0
    state.vote = message.from
  }
  // A granted vote carries the requested term, which for a pre-vote may be ahead of this node's. A rejection
  // carries this node's term, in case the candidate is behind.
  respondToVote(state, message, granted ? message.term : state.term, granted)
}

/** The response waits until the term and vote are persisted, so that a restart cannot undo them (RA8). */
export const respondToVote = (state: State, message: Vote, term: Term, granted: boolean): void => {
  const response: VoteResp = {
    _tag: message._tag === "PreVote" ? "PreVoteResp" : "VoteResp",
    from: state.id,
    to: message.from,
    term,
    granted,
    ...(granted ? noCommit : commitPosition(state))
  }
  state.outbox.sendAfterPersist(response)
}

/** A granted vote needs no commit index: the winner commits earlier entries along with its first entry. */
const noCommit = { commit: 0, commitTerm: 0 }

/** The commit index and its term, as sent in vote requests and rejections. */
export const commitPosition = ({
  log
}: State): { readonly commit: LogIndex; readonly commitTerm: Term } => ({
  commit: log.commit,
  commitTerm: log.term(log.commit) ?? 0
})

/**
 * Advances the commit index from a vote message (as `maybe_commit_by_vote` in tikv/raft-rs).
 *
 * A removed leader may be the only node that knows its removal is committed. The other nodes have not applied
 * the removal, so they may still need its vote, and it rejects them because its log is longer. The commit
 * index in the rejection ends this deadlock: they apply the removal, and no longer need that vote.
 */
export const maybeCommitByVote = (state: State, { commit, commitTerm }: Vote | VoteResp): void => {
  if (state.role === "leader" || !state.log.maybeCommit(commit, commitTerm)) return
  // RA16: the set of voters may have changed, so the election is abandoned.
  if (state.role !== "follower" && state.log.hasUnappliedConfChange()) {
    becomeFollower(state, state.term, undefined)
  }
}
