/**
 * Checks RA16, first half: a node with a committed but unapplied membership change does not campaign (start
 * an election), because it would request votes from an outdated configuration. A node that wins a pre-vote
 * requests votes again, as a candidate. So the check runs whenever a non-follower has a new role or term.
 */
import type { LogIndex, Term } from "@distri/raft/LogIndex"
import type { Role } from "@distri/raft/Output"
import type { LogView } from "@distri/raft/RaftView"
import type { Invariant } from "../Invariant.ts"

interface PreviousState {
  role: Role
  term: Term
}

export const noCampaignUnapplied: Invariant = {
  rule: "RA16",
  title: "NoCampaignUnapplied",
  on: ["Stepped", "Started"],
  make: () => {
    const previousByNode: Array<PreviousState> = []
    return (_, event) => {
      if (event._tag !== "Stepped" && event._tag !== "Started") return undefined
      const { nodeIndex, raft, name } = event.node
      if (raft === undefined) return undefined
      const previous = (previousByNode[nodeIndex] ??= { role: raft.role, term: raft.term })
      const hasNewRoleOrTerm = raft.role !== previous.role || raft.term !== previous.term
      previous.role = raft.role
      previous.term = raft.term
      if (raft.role === "follower" || !hasNewRoleOrTerm) return undefined
      const changeIndex = findUnappliedChange(raft.log)
      return changeIndex === undefined
        ? undefined
        : `${name} is ${raft.role} of term ${raft.term} and has not applied the change at ${changeIndex}`
    }
  }
}

const findUnappliedChange = (log: LogView): LogIndex | undefined => {
  for (let index = log.applied + 1; index <= log.commit; index++) {
    if (log.entry(index)?.kind === "confChange") return index
  }
  return undefined
}
