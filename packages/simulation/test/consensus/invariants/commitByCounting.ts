/**
 * Checks RA6 (Raft §5.4.2, figure 8): a leader never commits an entry of an earlier term by counting the
 * voters that store it. So whenever its commit index advances, the entry there must be of its own term.
 */
import type { LogIndex } from "@distri/raft/LogIndex"
import type { Invariant } from "../Invariant.ts"

export const commitByCounting: Invariant = {
  rule: "RA6",
  title: "CommitByCounting",
  on: ["Stepped", "Started"],
  make: () => {
    const commitByNode: Array<LogIndex> = []
    return (_, event) => {
      if (event._tag !== "Stepped" && event._tag !== "Started") return undefined
      const { nodeIndex, raft, name } = event.node
      if (raft === undefined) return undefined
      const { log } = raft
      const previousCommit = commitByNode[nodeIndex]
      commitByNode[nodeIndex] = log.commit
      // A start only restores a commit index, which is the baseline for the next step.
      const hasAdvanced =
        event._tag === "Stepped" && previousCommit !== undefined && log.commit > previousCommit
      if (!hasAdvanced || raft.role !== "leader" || log.term(log.commit) === raft.term)
        return undefined
      return `${name} leads term ${raft.term} and committed ${log.commit} of term ${log.term(log.commit)} by counting`
    }
  }
}
