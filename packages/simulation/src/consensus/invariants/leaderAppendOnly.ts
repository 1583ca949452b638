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
  last: LogIndex
  entry: Entry | undefined
}

export const leaderAppendOnly: Invariant = {
  rule: "RA2",
  title: "LeaderAppendOnly",
  on: ["Stepped", "Started"],
  make: () => {
    const logEndByNode: Array<LeaderLogEnd | undefined> = []
    return (_, event) => {
      if (event._tag !== "Stepped" && event._tag !== "Started") return undefined
      const { number, raft, name } = event.node
      const before = logEndByNode[number]
      if (event._tag === "Started" || raft?.role !== "leader") {
        if (before !== undefined) logEndByNode[number] = undefined
        return undefined
      }
      const { log, term } = raft
      if (before === undefined || before.term !== term) {
        logEndByNode[number] = { term, last: log.lastIndex, entry: log.entry(log.lastIndex) }
        return undefined
      }
      if (log.lastIndex < before.last) {
        return `${name} leads term ${term} and dropped entry ${before.last}`
      }
      if (before.entry !== undefined && before.last >= log.firstIndex) {
        const now = log.entry(before.last)
        if (now !== before.entry && (now === undefined || !sameEntry(now, before.entry))) {
          return `${name} leads term ${term} and replaced entry ${before.last}`
        }
      }
      if (log.lastIndex !== before.last) {
        before.last = log.lastIndex
        before.entry = log.entry(log.lastIndex)
      }
      return undefined
    }
  }
}
