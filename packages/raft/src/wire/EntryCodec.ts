/**
 * Encodes and decodes consecutive log entries, for messages and disk records.
 *
 * The caller stores the first index, so entries carry no index. Terms and times never decrease along a log,
 * so they are delta-encoded. Most entries have four bytes of overhead.
 */
import { type Entry, entryBytes } from "../Entry.ts"
import { invariant } from "../invariant.ts"
import type { LogIndex, Term } from "../LogIndex.ts"
import { defaults } from "../RaftConfig.ts"
import type { Reader } from "./Reader.ts"
import type { Writer } from "./Writer.ts"

const kinds = ["command", "confChange", "noop"] as const

/** Estimates the buffer size for `writeEntries`. The estimate is too low only for very large numbers. */
export const entriesSize = (entries: ReadonlyArray<Entry>): number => {
  let size = 8
  for (const entry of entries) size += entryBytes(entry)
  return size
}

/**
 * `first`: the index of the first entry. `term`: the base for the delta encoding, at most the first entry's
 * term.
 */
export const writeEntries = (
  writer: Writer,
  entries: ReadonlyArray<Entry>,
  first: LogIndex,
  term: Term
): void => {
  writer.number(entries.length)
  let lastTerm = term
  let lastTime = 0
  for (let at = 0; at < entries.length; at++) {
    const entry = entries[at]!
    invariant(entry.index === first + at, "RA3: entries that are sent or stored follow each other")
    writer.byte(entry.kind === "command" ? 0 : kinds.indexOf(entry.kind))
    writer.number(entry.term - lastTerm)
    writer.number(entry.time - lastTime)
    writer.data(entry.data)
    lastTerm = entry.term
    lastTime = entry.time
  }
}

/** Each entry's `data` is a view of the reader's buffer, not a copy. */
export const readEntries = (reader: Reader, first: LogIndex, term: Term): ReadonlyArray<Entry> => {
  // Each entry takes at least 4 bytes.
  const count = reader.count(4)
  // Fails the reader if the last index is not a safe integer.
  if (count > 0) reader.sum(first, count - 1)
  const entries: Array<Entry> = []
  let lastTerm = term
  let lastTime = 0
  for (let at = 0; at < count; at++) {
    const kind = kinds[reader.choice(kinds.length)]!
    lastTerm = reader.sum(lastTerm, reader.number())
    lastTime = reader.sum(lastTime, reader.number())
    const data = reader.data()
    if (data.length > defaults.entryMaxBytes) reader.fail("entry is too long")
    if (reader.problem !== undefined) return []
    entries.push({ term: lastTerm, index: first + at, kind, time: lastTime, data })
  }
  return entries
}
