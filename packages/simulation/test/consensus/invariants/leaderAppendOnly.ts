/**
 * Checks RA2 (Raft §5.3): a leader only appends to its log. A log changes only by truncating its end and
 * appending, so it is enough to check that the previous last entry is still present.
 */
import type { Entry } from "@distri/raft/Entry"
import type { LogIndex, Term } from "@distri/raft/LogIndex"
import type { Invariant } from "../Invariant.ts"
import { sameEntry } from "./sameEntry.ts"

interface LeaderLogEnd {
  term: Term
  lastIndex: LogIndex
  /** Undefined if the entry at `lastIndex` is compacted. */
  lastEntry: Entry | undefined
}

export const leaderAppendOnly: Invariant = {
  rule: "RA2",
  title: "LeaderAppendOnly",
  on: ["Stepped", "Started"],
  make: () => {
    const logEndByNode: Array<LeaderLogEnd | undefined> = []
    return (_, event) => {
      if (event._tag !== "Stepped" && event._tag !== "Started") return undefined
      const { nodeIndex, raft, name } = event.node
      if (event._tag === "Started" || raft?.role !== "leader") {
        logEndByNode[nodeIndex] = undefined
        return undefined
      }
      const { log, term } = raft
      const previous = logEndByNode[nodeIndex]
      if (previous === undefined || previous.term !== term) {
        logEndByNode[nodeIndex] = {
          term,
          lastIndex: log.lastIndex,
          lastEntry: log.entry(log.lastIndex)
        }
        return undefined
      }
      if (log.lastIndex < previous.lastIndex) {
        return `${name} leads term ${term} and dropped entry ${previous.lastIndex}`
      }
      const isCompacted = previous.lastIndex < log.firstIndex
      if (previous.lastEntry !== undefined && !isCompacted) {
        const current = log.entry(previous.lastIndex)
        if (current === undefined || !sameEntry(current, previous.lastEntry)) {
          return `${name} leads term ${term} and replaced entry ${previous.lastIndex}`
        }
      }
      if (log.lastIndex !== previous.lastIndex) {
        previous.lastIndex = log.lastIndex
        previous.lastEntry = log.entry(log.lastIndex)
      }
      return undefined
    }
  }
}
