/** Maps event and message tags to distinct numbers, for the hash of a run that `Journal.ts` computes. */
import type { Event } from "@distri/raft/Event"
import type { Message } from "@distri/raft/Message"
import type { WorldEvent } from "./Invariant.ts"

/**
 * Numbers the keys in order, starting at 1. A record instead of a list makes the compiler require every tag.
 * Reordering the keys changes the hashes of runs.
 */
const numberKeys = <Name extends string>(names: Record<Name, true>): Record<Name, number> => {
  const numbers = Object.keys(names).map((name, index) => [name, index + 1] as const)
  return Object.fromEntries(numbers) as Record<Name, number>
}

export const worldEventCodes = numberKeys<WorldEvent["_tag"]>({
  Stepped: true,
  OutputTaken: true,
  Sent: true,
  Synced: true,
  Applied: true,
  SnapshotStored: true,
  SnapshotInstalled: true,
  Crashed: true,
  Started: true,
  DiskLost: true,
  ReadIndexAssigned: true,
  Called: true,
  Answered: true,
  FaultInjected: true,
  Healed: true,
  Ended: true
})

export const raftEventCodes = numberKeys<Event["_tag"]>({
  Ticked: true,
  Received: true,
  Proposed: true,
  ConfChangeProposed: true,
  ReadRequested: true,
  Persisted: true,
  Applied: true,
  SnapshotTaken: true,
  SnapshotSent: true,
  SnapshotFailed: true,
  PeerUnreachable: true,
  TransferRequested: true,
  CampaignRequested: true,
  LeaderForgotten: true
})

export const messageCodes = numberKeys<Message["_tag"]>({
  App: true,
  AppResp: true,
  Heartbeat: true,
  HeartbeatResp: true,
  Vote: true,
  VoteResp: true,
  PreVote: true,
  PreVoteResp: true,
  Snap: true,
  TimeoutNow: true,
  TransferLeader: true,
  ReadIndex: true,
  ReadIndexResp: true
})
