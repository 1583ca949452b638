/**
 * Checks RA8 (Raft §5.2): a voter casts at most one vote per term, even across restarts. A vote counts once
 * it is on disk or in a sent message. A vote that was only in memory at a crash does not count. Also checks
 * that a voter restarts with the vote that is on its disk.
 */
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { Term } from "@distri/raft/LogIndex"
import type { Invariant } from "../Invariant.ts"

export const oneVotePerTerm: Invariant = {
  rule: "RA8",
  title: "OneVotePerTerm",
  on: ["Synced", "Started", "Sent"],
  make: () => {
    const votesByVoter = new Map<IncarnationId, Map<Term, IncarnationId>>()
    const recordAndCheckVote = (voter: IncarnationId, term: Term, candidate: IncarnationId) => {
      let candidateByTerm = votesByVoter.get(voter)
      if (candidateByTerm === undefined) votesByVoter.set(voter, (candidateByTerm = new Map()))
      const previous = candidateByTerm.get(term)
      if (previous === undefined) candidateByTerm.set(term, candidate)
      return previous === undefined || previous === candidate
        ? undefined
        : `${voter} voted for ${previous} and for ${candidate} in term ${term}`
    }
    return (_, event) => {
      if (event._tag === "Sent") {
        const { _tag, from, to, term } = event.message
        return _tag === "VoteResp" && event.message.granted
          ? recordAndCheckVote(from, term, to)
          : undefined
      }
      if (event._tag !== "Synced" && event._tag !== "Started") return undefined
      const { id, disk, raft } = event.node
      const { term, vote } = disk.hardState
      if (event._tag === "Started" && raft !== undefined && raft.vote !== vote) {
        return `${id} restarted without its vote for ${vote} in term ${term}`
      }
      return vote === undefined ? undefined : recordAndCheckVote(id, term, vote)
    }
  }
}
