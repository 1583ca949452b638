/**
 * Checks RA3 (Raft §5.3): if two logs have an entry with the same index and term, they are identical up to
 * that index.
 *
 * For each (index, term) seen in any log, the check records the entry and the preceding entry's term. If
 * every log agrees with these records, RA3 follows by induction, so only new entries need checking.
 */
import type { Entry } from "@distri/raft/Entry"
import type { LogIndex, Term } from "@distri/raft/LogIndex"
import type { LogView } from "@distri/raft/RaftView"
import type { Invariant } from "../Invariant.ts"
import { sameEntry } from "./sameEntry.ts"

interface RecordedEntry {
  readonly entry: Entry
  readonly termBefore: Term | undefined
}

/** A copy of a node's log at the previous event. Entries below the log's first index are stale. */
interface LogCopy {
  last: LogIndex
  readonly entries: Map<LogIndex, Entry>
}

export const logMatching: Invariant = {
  rule: "RA3",
  title: "LogMatching",
  on: ["Stepped", "Started"],
  make: () => {
    const seenByIndex = new Map<LogIndex, Array<RecordedEntry>>()
    const copyByNode: Array<LogCopy> = []
    return (_, event) => {
      if (event._tag !== "Stepped" && event._tag !== "Started") return undefined
      const { number, raft, name } = event.node
      if (raft === undefined) return undefined
      const { log } = raft
      const copy = (copyByNode[number] ??= { last: 0, entries: new Map() })
      for (let index = firstChangedIndex(copy, log); index <= log.lastIndex; index++) {
        const entry = log.entry(index)
        if (entry === undefined) return `${name} has a gap at ${index}`
        copy.entries.set(index, entry)
        const before = log.entry(index - 1)
        if (before !== undefined && before.time > entry.time)
          return `${name}: time goes back at ${index}`
        const problem = recordAndCheckEntry(seenByIndex, entry, index, log.term(index - 1))
        if (problem !== undefined) return `${name} at ${index} in term ${entry.term}: ${problem}`
      }
      copy.last = log.lastIndex
      return undefined
    }
  }
}

/** The first index that changed since the previous event. Logs change only at the end, so scan backwards. */
const firstChangedIndex = (copy: LogCopy, log: LogView): LogIndex => {
  if (log.lastIndex < log.firstIndex) return log.lastIndex + 1
  let index = Math.min(copy.last, log.lastIndex)
  while (index >= log.firstIndex && log.entry(index) !== copy.entries.get(index)) index--
  return Math.max(index + 1, log.firstIndex)
}

const recordAndCheckEntry = (
  seenByIndex: Map<LogIndex, Array<RecordedEntry>>,
  entry: Entry,
  index: LogIndex,
  termBefore: Term | undefined
): string | undefined => {
  if (entry.index !== index) return `the entry has index ${entry.index}`
  if (termBefore !== undefined && termBefore > entry.term) {
    return `terms go back along the log, from ${termBefore}`
  }
  const known = seenByIndex.get(index)
  const seen = known?.find((seen) => seen.entry.term === entry.term)
  if (seen === undefined) {
    if (known === undefined) seenByIndex.set(index, [{ entry, termBefore }])
    else known.push({ entry, termBefore })
    return undefined
  }
  if (!sameEntry(seen.entry, entry)) return "another log holds another entry there"
  return seen.termBefore === termBefore
    ? undefined
    : `another log has term ${seen.termBefore} before it, not ${termBefore}`
}
