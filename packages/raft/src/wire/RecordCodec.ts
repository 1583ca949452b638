/**
 * Encodes and decodes Raft's state for a write-ahead log. The caller adds a length and a checksum. The
 * decoders copy their input, so that an entry does not keep a whole log file in memory.
 */
import type { Entry } from "../Entry.ts"
import type { HardState } from "../HardState.ts"
import type { Batch } from "../Output.ts"
import type { SnapshotMeta } from "../SnapshotMeta.ts"
import { entriesSize, readEntries, writeEntries } from "./EntryCodec.ts"
import type { Malformed } from "./Malformed.ts"
import { Reader } from "./Reader.ts"
import { readSnapshot, writeSnapshot } from "./SnapshotCodec.ts"
import { Writer } from "./Writer.ts"

/**
 * The part of a batch (one disk write, see `Output.ts`) that is stored.
 *
 * @category models
 * @since 0.1.0
 */
export type Stored = Pick<Batch, "hardState" | "truncateFrom" | "entries" | "snapshot">

const version = 1

/** @since 0.1.0 */
export const encodeBatch = (batch: Stored): Uint8Array => {
  const writer = makeVersionedWriter(256 + entriesSize(batch.entries))
  writeBatch(writer, batch)
  return writer.finish()
}

/** @since 0.1.0 */
export const decodeBatch = (bytes: Uint8Array): Stored | Malformed => decode(bytes, readBatch)

/** @since 0.1.0 */
export const encodeHardState = (hardState: HardState): Uint8Array => {
  const writer = makeVersionedWriter(64)
  writeHardState(writer, hardState)
  return writer.finish()
}

/** @since 0.1.0 */
export const decodeHardState = (bytes: Uint8Array): HardState | Malformed =>
  decode(bytes, readHardState)

/** @since 0.1.0 */
export const encodeSnapshotMeta = (snapshot: SnapshotMeta): Uint8Array => {
  const writer = makeVersionedWriter(256)
  writeSnapshot(writer, snapshot)
  return writer.finish()
}

/** @since 0.1.0 */
export const decodeSnapshotMeta = (bytes: Uint8Array): SnapshotMeta | Malformed =>
  decode(bytes, readSnapshot)

/** @since 0.1.0 */
export const encodeEntry = (entry: Entry): Uint8Array => {
  const writer = makeVersionedWriter(16 + entriesSize([entry]))
  writeIndexedEntries(writer, [entry])
  return writer.finish()
}

/** @since 0.1.0 */
export const decodeEntry = (bytes: Uint8Array): Entry | Malformed =>
  decode(bytes, (reader) => {
    const entries = readIndexedEntries(reader)
    if (entries.length !== 1) reader.fail("not one entry")
    return entries[0]!
  })

const makeVersionedWriter = (size: number): Writer => {
  const writer = new Writer(1 + size)
  writer.byte(version)
  return writer
}

const decode = <A>(bytes: Uint8Array, read: (reader: Reader) => A): A | Malformed => {
  const reader = new Reader(new Uint8Array(bytes))
  if (reader.byte() !== version) reader.fail("unknown version")
  return reader.finish(read(reader))
}

const writeBatch = (writer: Writer, batch: Stored): void => {
  writeHardState(writer, batch.hardState)
  writer.flag(batch.truncateFrom !== undefined)
  if (batch.truncateFrom !== undefined) writer.number(batch.truncateFrom)
  writer.flag(batch.snapshot !== undefined)
  if (batch.snapshot !== undefined) writeSnapshot(writer, batch.snapshot)
  writeIndexedEntries(writer, batch.entries)
}

const readBatch = (reader: Reader): Stored => ({
  hardState: readHardState(reader),
  truncateFrom: reader.flag() ? reader.number() : undefined,
  snapshot: reader.flag() ? readSnapshot(reader) : undefined,
  entries: readIndexedEntries(reader)
})

const writeHardState = (writer: Writer, { term, vote, commit }: HardState): void => {
  writer.number(term)
  writer.flag(vote !== undefined)
  if (vote !== undefined) writer.text(vote)
  writer.number(commit)
}

const readHardState = (reader: Reader): HardState => ({
  term: reader.number(),
  vote: reader.flag() ? reader.text() : undefined,
  commit: reader.number()
})

/** Writes the first index and then the entries. An empty list has the first index 0. */
const writeIndexedEntries = (writer: Writer, entries: ReadonlyArray<Entry>): void => {
  const first = entries[0]?.index ?? 0
  writer.number(first)
  writeEntries(writer, entries, first, 0)
}

const readIndexedEntries = (reader: Reader): ReadonlyArray<Entry> => {
  const first = reader.number()
  const entries = readEntries(reader, first, 0)
  if (entries.length === 0 && first !== 0) reader.fail("no entry where some begin")
  return entries
}
