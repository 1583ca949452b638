/**
 * Checks RA4 (Raft §5.4): a leader has every entry that was committed in an earlier term. Commits of later
 * terms are exempt, because a delayed vote can elect a leader whose term is already outdated.
 *
 * A leader may be elected before any node knows of a commit, so each new commit rechecks the current leaders.
 */
import type { Term } from "@distri/raft/LogIndex"
import type { Invariant, SimNode, World } from "../Invariant.ts"
import { CommittedLog } from "./CommittedLog.ts"

export const leaderCompleteness: Invariant = {
  rule: "RA4",
  title: "LeaderCompleteness",
  on: ["Stepped"],
  make: () => {
    const committedLog = new CommittedLog()
    const termsWithCheckedLeader = new Set<Term>()
    return (world, event) => {
      if (event._tag !== "Stepped" || event.node.raft === undefined) return undefined
      const { raft } = event.node
      const hasNewCommits = committedLog.recordCommits(event.node)
      if (hasNewCommits) {
        const problem = checkLaterLeaders(world, committedLog, raft.term)
        if (problem !== undefined) return problem
      }
      if (raft.role !== "leader" || termsWithCheckedLeader.has(raft.term)) return undefined
      termsWithCheckedLeader.add(raft.term)
      return checkHasCommittedEntries(event.node, committedLog)
    }
  }
}

/** Checks the leaders of terms after `term`. A commit observed in `term` happened in that term or earlier. */
const checkLaterLeaders = (
  world: World,
  committedLog: CommittedLog,
  term: Term
): string | undefined => {
  for (const node of world.nodes) {
    const { raft } = node
    if (raft === undefined || raft.role !== "leader" || raft.term <= term) continue
    const problem = checkHasCommittedEntries(node, committedLog)
    if (problem !== undefined) return problem
  }
  return undefined
}

const checkHasCommittedEntries = (
  { name, raft }: SimNode,
  committedLog: CommittedLog
): string | undefined => {
  const { log, term: leaderTerm } = raft!
  const committedIndex = committedLog.lastIndexBeforeTerm(leaderTerm)
  // By log matching, the last committed entry stands for all earlier ones.
  // Of the compacted entries, only the one at `firstIndex - 1` still has a known term.
  if (committedIndex === 0 || committedIndex < log.firstIndex - 1) return undefined
  const committedTerm = committedLog.term(committedIndex)
  const storedTerm = log.term(committedIndex)
  if (storedTerm === committedTerm) return undefined
  return `${name} leads term ${leaderTerm} without the committed entry ${committedIndex} of term ${committedTerm}: it has ${storedTerm === undefined ? "none" : `one of term ${storedTerm}`}`
}
