/**
 * Computes majority quorums for one list of voters (Raft §5.2, §5.4). Raft's safety rests on the fact that
 * any two majorities of a list share a voter.
 *
 * `Voter` is generic, so that hot paths can pass objects and avoid lookups by id.
 *
 * **Gotcha**: an empty list agrees to everything, so that `Joint.ts` can always ask both the new and the
 * outgoing voters, even if there are no outgoing ones. `membership/change.ts` rejects a configuration without
 * any voters.
 */
import type { LogIndex } from "../LogIndex.ts"

/** `pending`: both outcomes are still possible. */
export type VoteResult = "won" | "lost" | "pending"

/** How many of `count` voters are a majority. */
export const majority = (count: number): number => Math.floor(count / 2) + 1

/**
 * The highest index that a majority has reached. `matchIndexOf` returns a voter's index; undefined counts as
 * 0. Returns `Infinity` if there are no voters.
 *
 * This runs for every response from a follower. Counting is quadratic, but there are few voters, and unlike
 * sorting, counting does not allocate.
 */
export const committedIndex = <Voter>(
  voters: ReadonlyArray<Voter>,
  matchIndexOf: (voter: Voter) => LogIndex | undefined
): number => {
  if (voters.length === 0) return Infinity
  const quorumSize = majority(voters.length)
  let committed = 0
  for (const voter of voters) {
    const index = matchIndexOf(voter) ?? 0
    if (index <= committed) continue
    let ackCount = 0
    for (const other of voters) if ((matchIndexOf(other) ?? 0) >= index) ackCount += 1
    if (ackCount >= quorumSize) committed = index
  }
  return committed
}

/**
 * Tallies votes. `voteOf` returns undefined for a voter that has not responded. An empty list is "won".
 */
export const voteResult = <Voter>(
  voters: ReadonlyArray<Voter>,
  voteOf: (voter: Voter) => boolean | undefined
): VoteResult => {
  if (voters.length === 0) return "won"
  const quorumSize = majority(voters.length)
  let granted = 0
  let rejected = 0
  for (const voter of voters) {
    const isGranted = voteOf(voter)
    if (isGranted === true) granted += 1
    else if (isGranted === false) rejected += 1
  }
  if (granted >= quorumSize) return "won"
  return voters.length - rejected >= quorumSize ? "pending" : "lost"
}
