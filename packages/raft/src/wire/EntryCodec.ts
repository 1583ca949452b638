/**
 * Encodes and decodes consecutive log entries, for messages and disk records. A wire and stored format.
 *
 * Entries carry no index: the caller encodes that of the first entry. Terms and times never decrease along a
 * log, so they are delta-encoded.
 */
import { type Entry, entryBytes } from "../Entry.ts"
import { invariant } from "../invariant.ts"
import type { LogIndex, Term } from "../LogIndex.ts"
import { defaults, type RaftConfig } from "../RaftConfig.ts"
import type { Malformed } from "./Malformed.ts"
import type { Reader } from "./Reader.ts"
import type { Writer } from "./Writer.ts"

/** Pass the node's configuration to a decoder if `entryMaxBytes` is not the default. */
export type EntryLimit = Pick<RaftConfig, "entryMaxBytes">

/**
 * Decodes a message or record that contains entries. The second signature lets a decoder be passed to
 * `Array.map`, whose second argument is an index.
 */
export interface Decode<A> {
  (bytes: Uint8Array, limit: EntryLimit): A | Malformed
  (bytes: Uint8Array): A | Malformed
}

/** A kind is encoded as its position in this list. */
const kinds = ["command", "confChange", "noop"] as const

/** The longest varint of a safe integer, such as the number of entries. */
const countMaxBytes = 8

/** Estimates the buffer size for `writeEntries`. The estimate is too low only for very large numbers. */
export const estimateEntriesBytes = (entries: ReadonlyArray<Entry>): number => {
  let size = countMaxBytes
  for (const entry of entries) size += entryBytes(entry)
  return size
}

/** `baseTerm` is the base of the delta encoding, and at most the first entry's term. */
export const writeEntries = (
  writer: Writer,
  entries: ReadonlyArray<Entry>,
  firstIndex: LogIndex,
  baseTerm: Term
): void => {
  writer.varint(entries.length)
  let previousTerm = baseTerm
  let previousTime = 0
  for (let offset = 0; offset < entries.length; offset++) {
    const entry = entries[offset]!
    invariant(
      entry.index === firstIndex + offset,
      "RA3: entries that are sent or stored follow each other"
    )
    writer.byte(entry.kind === "command" ? 0 : kinds.indexOf(entry.kind))
    writer.varint(entry.term - previousTerm)
    writer.varint(entry.time - previousTime)
    writer.byteArray(entry.data)
    previousTerm = entry.term
    previousTime = entry.time
  }
}

/** Each entry's `data` is a view of the reader's buffer, not a copy. */
export const readEntries = (
  reader: Reader,
  firstIndex: LogIndex,
  baseTerm: Term,
  limit?: EntryLimit
): ReadonlyArray<Entry> => {
  const maxBytes = limit?.entryMaxBytes ?? defaults.entryMaxBytes
  // Each entry takes at least 4 bytes: one each for its kind, term, time and length.
  const count = reader.listLength(4)
  // Fails the reader if the last index is not a safe integer.
  if (count > 0) reader.checkedAdd(firstIndex, count - 1)
  const entries: Array<Entry> = []
  let term = baseTerm
  let time = 0
  for (let offset = 0; offset < count; offset++) {
    const kind = kinds[reader.enumIndex(kinds.length)]!
    term = reader.checkedAdd(term, reader.varint())
    time = reader.checkedAdd(time, reader.varint())
    const data = reader.byteArray()
    if (data.length > maxBytes) reader.fail("entry is too long")
    if (reader.error !== undefined) return []
    entries.push({ term, index: firstIndex + offset, kind, time, data })
  }
  return entries
}
