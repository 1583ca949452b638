/**
 * Computes quorums for a joint configuration (Raft §6), the state during a change of several voters: a
 * decision needs a majority of the new (incoming) voters and a majority of the old (outgoing) voters. If
 * there are no outgoing voters, a majority of `voters` is enough.
 */
import type { IncarnationId } from "../IncarnationId.ts"
import type { LogIndex } from "../LogIndex.ts"
import * as Majority from "./Majority.ts"

/** The voters of a configuration, as ids or as objects such as `Progress`. */
export interface VoterSets<Voter = IncarnationId> {
  readonly voters: ReadonlyArray<Voter>
  readonly votersOutgoing: ReadonlyArray<Voter>
}

/** The greatest index that a majority of each list has reached. `Infinity` when neither has voters. */
export const committedIndex = <Voter>(
  { voters, votersOutgoing }: VoterSets<Voter>,
  matchIndexOf: (voter: Voter) => LogIndex | undefined
): number =>
  Math.min(
    Majority.committedIndex(voters, matchIndexOf),
    Majority.committedIndex(votersOutgoing, matchIndexOf)
  )

/** The election is won if it is won in both lists, and lost if it is lost in either. */
export const voteResult = <Voter>(
  { voters, votersOutgoing }: VoterSets<Voter>,
  voteOf: (voter: Voter) => boolean | undefined
): Majority.VoteResult => {
  const incoming = Majority.voteResult(voters, voteOf)
  const outgoing = Majority.voteResult(votersOutgoing, voteOf)
  if (incoming === "lost" || outgoing === "lost") return "lost"
  return incoming === "won" && outgoing === "won" ? "won" : "pending"
}
