/**
 * Checks RA3 (Raft §5.3): if two logs have an entry with the same index and term, they are identical up to
 * that index.
 *
 * For each (index, term) seen in any log, the check records the entry and the preceding entry's term. If
 * every log agrees with these records, RA3 follows by induction, so only new entries need checking. The
 * check also requires that terms and timestamps never decrease along a log.
 */
import type { Entry } from "@distri/raft/Entry"
import type { LogIndex, Term } from "@distri/raft/LogIndex"
import type { LogView } from "@distri/raft/RaftView"
import type { Invariant } from "../Invariant.ts"
import { sameEntry } from "./sameEntry.ts"

interface RecordedEntry {
  readonly entry: Entry
  readonly prevTerm: Term | undefined
}

/** A node's log as of its last check. Entries that the log has since dropped are never removed here. */
interface LogCopy {
  lastIndex: LogIndex
  readonly entries: Map<LogIndex, Entry>
}

export const logMatching: Invariant = {
  rule: "RA3",
  title: "LogMatching",
  on: ["Stepped", "Started"],
  make: () => {
    const recordsByIndex = new Map<LogIndex, Array<RecordedEntry>>()
    const copyByNode: Array<LogCopy> = []
    return (_, event) => {
      if (event._tag !== "Stepped" && event._tag !== "Started") return undefined
      const { nodeIndex, raft, name } = event.node
      if (raft === undefined) return undefined
      const { log } = raft
      const copy = (copyByNode[nodeIndex] ??= { lastIndex: 0, entries: new Map() })
      for (let index = firstChangedIndex(copy, log); index <= log.lastIndex; index++) {
        const entry = log.entry(index)
        if (entry === undefined) return `${name} has a gap at ${index}`
        copy.entries.set(index, entry)
        const previous = log.entry(index - 1)
        if (previous !== undefined && previous.time > entry.time)
          return `${name}: time goes back at ${index}`
        const problem = recordAndCheckEntry(recordsByIndex, entry, index, log.term(index - 1))
        if (problem !== undefined) return `${name} at ${index} in term ${entry.term}: ${problem}`
      }
      copy.lastIndex = log.lastIndex
      return undefined
    }
  }
}

/** The first index that changed since the last check. Logs change only at the end, so scan backwards. */
const firstChangedIndex = (copy: LogCopy, log: LogView): LogIndex => {
  if (log.lastIndex < log.firstIndex) return log.lastIndex + 1
  let index = Math.min(copy.lastIndex, log.lastIndex)
  while (index >= log.firstIndex && log.entry(index) !== copy.entries.get(index)) index--
  return Math.max(index + 1, log.firstIndex)
}

/** Records the first entry seen at its index and term, and compares later ones. Returns any violation. */
const recordAndCheckEntry = (
  recordsByIndex: Map<LogIndex, Array<RecordedEntry>>,
  entry: Entry,
  index: LogIndex,
  prevTerm: Term | undefined
): string | undefined => {
  if (entry.index !== index) return `the entry has index ${entry.index}`
  if (prevTerm !== undefined && prevTerm > entry.term) {
    return `terms go back along the log, from ${prevTerm}`
  }
  const records = recordsByIndex.get(index)
  const record = records?.find((other) => other.entry.term === entry.term)
  if (record === undefined) {
    if (records === undefined) recordsByIndex.set(index, [{ entry, prevTerm }])
    else records.push({ entry, prevTerm })
    return undefined
  }
  if (!sameEntry(record.entry, entry)) return "another log holds another entry there"
  return record.prevTerm === prevTerm
    ? undefined
    : `another log has term ${record.prevTerm} before it, not ${prevTerm}`
}
