/** Handles the `Ticked` event, which drives election timeouts and heartbeats. Ticks are the only clock. */
import { campaign, isPromotable } from "./election/campaign.ts"
import { becomeFollower } from "./election/roles.ts"
import { proposeLeaveJoint } from "./replication/propose.ts"
import { broadcastHeartbeat } from "./replication/send.ts"
import type { State } from "./State.ts"

export const tick = (state: State): void => {
  if (state.role === "leader") tickLeader(state)
  else tickElection(state)
}

/** For followers and candidates: campaigns when the randomized election timeout expires (Raft §5.2). */
const tickElection = (state: State): void => {
  state.electionElapsed++
  if (isPromotable(state) && state.electionElapsed >= state.randomizedElectionTicks) {
    state.electionElapsed = 0
    campaign(state, /* transfer */ false)
  }
}

/** On a leader, `electionElapsed` times the quorum check and a leadership transfer, not an election. */
const tickLeader = (state: State): void => {
  state.heartbeatElapsed++
  state.electionElapsed++
  if (state.electionElapsed >= state.config.electionTicks) {
    state.electionElapsed = 0
    if (state.config.checkQuorum) checkQuorum(state)
    if (state.transferee !== undefined) abortTransfer(state)
  }
  // `checkQuorum` may have made this node a follower.
  if (state.role === "leader" && state.heartbeatElapsed >= state.config.heartbeatTicks) {
    state.heartbeatElapsed = 0
    broadcastHeartbeat(state)
  }
}

/**
 * Gives up a leadership transfer that timed out. A transfer blocks proposals, so the leader may still have to
 * leave a joint configuration.
 */
const abortTransfer = (state: State): void => {
  state.transferee = undefined
  proposeLeaveJoint(state)
}

/**
 * A leader without an active quorum steps down, so that clients look for another leader (Ongaro's
 * dissertation, §6.2). Each check clears `recentActive`, so the next one counts only later activity.
 */
const checkQuorum = (state: State): void => {
  if (!state.tracker.isQuorumActive()) becomeFollower(state, state.term, /* leader */ undefined)
  for (const progress of state.tracker.progress) {
    if (progress.id !== state.id) progress.recentActive = false
  }
}
