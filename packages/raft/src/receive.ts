/**
 * Dispatches an incoming message, first by term (Raft §5.1) and then by role. Vote requests are handled
 * alike in all roles. `Message.ts` explains the messages.
 */
import { campaign, onVoteResponse } from "./election/campaign.ts"
import { becomeFollower } from "./election/roles.ts"
import { startTransfer } from "./election/transfer.ts"
import {
  respondToVote,
  maybeCommitByVote,
  onVoteRequest,
  ignoresVoteRequest
} from "./election/vote.ts"
import { invariant } from "./invariant.ts"
import type { App, Heartbeat, Message, Snap, Vote, VoteResp } from "./Message.ts"
import { onReadResponse, onReadRequest } from "./reading/read.ts"
import { onAppendResponse, onHeartbeatResponse } from "./replication/acknowledge.ts"
import { onAppend, onHeartbeat, onSnapshot } from "./replication/follower.ts"
import type { State } from "./State.ts"

type LeaderMessage = App | Heartbeat | Snap

const isFromLeader = (message: Message): message is LeaderMessage =>
  message._tag === "App" || message._tag === "Heartbeat" || message._tag === "Snap"

/** Vote and pre-vote requests and responses. Only they carry `commitTerm`. */
const isVoteMessage = (message: Message): message is Vote | VoteResp => "commitTerm" in message

const isResponse = (message: Message): boolean => {
  switch (message._tag) {
    case "AppResp":
    case "HeartbeatResp":
    case "VoteResp":
    case "PreVoteResp":
    case "ReadIndexResp":
      return true
    default:
      return false
  }
}

export const receive = (state: State, message: Message): void => {
  // Drops messages for an id that this node had before it lost its storage, and responses from non-members.
  // Requests from non-members are processed, because the local configuration may lag behind.
  const isNonMemberResponse = isResponse(message) && state.tracker.get(message.from) === undefined
  if (message.to !== state.id || isNonMemberResponse) {
    state.dropped++
    return
  }
  if (message.term < state.term) return onLowerTerm(state, message)
  if (message.term > state.term && !acceptTerm(state, message)) return
  if (isVoteMessage(message)) maybeCommitByVote(state, message)
  if (message._tag === "Vote" || message._tag === "PreVote") return onVoteRequest(state, message)
  switch (state.role) {
    case "leader":
      return receiveAsLeader(state, message)
    case "follower":
      return receiveAsFollower(state, message)
    case "preCandidate":
    case "candidate":
      return receiveAsCandidate(state, message)
  }
}

/** Handles a higher term, usually by becoming a follower. Returns whether to process the message. */
const acceptTerm = (state: State, message: Message): boolean => {
  switch (message._tag) {
    case "Vote":
      if (ignoresVoteRequest(state, message)) return false
      break
    case "PreVote":
      // A pre-vote request does not start the term that it names.
      return !ignoresVoteRequest(state, message)
    case "PreVoteResp":
      // A granted pre-vote carries the proposed term. Only a rejection shows that this node is behind.
      if (message.granted) return true
      break
    default:
  }
  becomeFollower(state, message.term, isFromLeader(message) ? message.from : undefined)
  return true
}

/**
 * Drops a message from an earlier term, but responds to a stale leader or pre-candidate. With `checkQuorum`
 * or `preVote` (see `RaftConfig.ts`), this node's vote requests might never raise the sender's term, so the
 * sender has to learn the current term from this response.
 */
const onLowerTerm = (state: State, message: Message): void => {
  const { id, term, config } = state
  if (message._tag === "App" || message._tag === "Heartbeat") {
    if (!config.checkQuorum && !config.preVote) return
    const to = message.from
    // Index 0 acknowledges nothing: the response only carries the term.
    state.outbox.sendAfterPersist({
      _tag: "AppResp",
      from: id,
      to,
      term,
      index: 0,
      hint: undefined
    })
  } else if (message._tag === "PreVote") {
    respondToVote(state, message, term, false)
  }
}

const receiveAsLeader = (state: State, message: Message): void => {
  switch (message._tag) {
    case "AppResp":
      return onAppendResponse(state, message)
    case "HeartbeatResp":
      return onHeartbeatResponse(state, message)
    case "ReadIndex":
      return onReadRequest(state, message)
    case "TransferLeader":
      return startTransfer(state, message.transferee)
    default:
      invariant(!isFromLeader(message), "RA1: a term has one leader")
  }
}

const receiveAsFollower = (state: State, message: Message): void => {
  switch (message._tag) {
    case "App":
    case "Heartbeat":
    case "Snap":
      invariant(
        state.leader === undefined || state.leader === message.from,
        "RA1: a term has one leader"
      )
      state.electionElapsed = 0
      state.leader = message.from
      return onLeaderMessage(state, message)
    case "TimeoutNow":
      // `true`: this election is a leadership transfer.
      return campaign(state, true)
    case "ReadIndexResp":
      return onReadResponse(state, message)
    default:
  }
}

const receiveAsCandidate = (state: State, message: Message): void => {
  switch (message._tag) {
    case "App":
    case "Heartbeat":
    case "Snap":
      // Another node won this term.
      becomeFollower(state, message.term, message.from)
      return onLeaderMessage(state, message)
    case "VoteResp":
    case "PreVoteResp":
      return onVoteResponse(state, message)
    default:
  }
}

const onLeaderMessage = (state: State, message: LeaderMessage): void => {
  switch (message._tag) {
    case "App":
      return onAppend(state, message)
    case "Heartbeat":
      return onHeartbeat(state, message)
    case "Snap":
      return onSnapshot(state, message)
  }
}
