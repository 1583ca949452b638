/**
 * Changes the role of a node (Raft figure 4). Every change clears the votes that the node has received.
 * Except for a change to pre-candidate (PreVote), it also resets follower progress and pending reads, so that
 * nothing carries over from an earlier term.
 */
import type { IncarnationId } from "../IncarnationId.ts"
import { invariant } from "../invariant.ts"
import type { Term } from "../LogIndex.ts"
import { ReadQueue } from "../reading/ReadQueue.ts"
import { appendNoop } from "../replication/append.ts"
import type { State } from "../State.ts"

/** Sets a random timeout in [electionTicks, 2 * electionTicks), so that split votes are rare (Raft §5.2). */
export const drawElectionTimeout = (state: State): void => {
  const ticks = state.config.electionTicks
  state.randomizedElectionTicks = ticks + Math.floor(state.random() * ticks)
}

const reset = (state: State, term: Term): void => {
  invariant(term >= state.term, "RA7: the term never goes back")
  if (term !== state.term) {
    state.term = term
    state.vote = undefined
  }
  state.leader = undefined
  state.electionElapsed = 0
  state.heartbeatElapsed = 0
  drawElectionTimeout(state)
  state.transferee = undefined
  state.tracker.reset(state.log.lastIndex, state.id)
  state.pendingConfIndex = 0
  state.uncommittedBytes = 0
  rejectPendingReads(state)
}

/** Rejects the pending local reads. Forwarded reads time out at the followers that sent them. */
const rejectPendingReads = (state: State): void => {
  if (state.reads.size > 0) {
    for (const read of state.reads.pendingReads) {
      if (read.from === state.id)
        state.outbox.refuse(read.token, /* leader */ undefined, "NotLeader")
    }
  }
  state.reads = new ReadQueue()
}

export const becomeFollower = (
  state: State,
  term: Term,
  leader: IncarnationId | undefined
): void => {
  reset(state, term)
  state.role = "follower"
  state.leader = leader
}

/**
 * Keeps the current term, so that a node that cannot win does not disrupt the cluster (Ongaro's
 * dissertation, §9.6).
 */
export const becomePreCandidate = (state: State): void => {
  invariant(state.role !== "leader", "RA1: a leader does not campaign")
  state.role = "preCandidate"
  state.leader = undefined
  state.tracker.resetVotes()
}

export const becomeCandidate = (state: State): void => {
  invariant(state.role !== "leader", "RA1: a leader does not campaign")
  reset(state, state.term + 1)
  state.role = "candidate"
  state.vote = state.id
}

/**
 * A new leader cannot know which entries of earlier terms are committed, so it begins by appending a no-op
 * (Raft §8).
 */
export const becomeLeader = (state: State): void => {
  invariant(state.role === "candidate", "RA1: only a candidate becomes leader")
  reset(state, state.term)
  state.role = "leader"
  state.leader = state.id
  const self = state.tracker.get(state.id)
  invariant(self !== undefined, "RA10: a leader is a member when it is elected")
  // The leader tracks its own progress like a follower's, so that it counts towards the quorum.
  self.becomeReplicate()
  self.recentActive = true
  // Any inherited entry may be a change of membership, so new changes wait until all are applied (RA10).
  state.pendingConfIndex = state.log.lastIndex
  appendNoop(state)
}
