/**
 * Encodes and decodes Raft's state for a write-ahead log. The caller adds a length and a checksum. The
 * decoders copy their input, so that an entry does not keep a whole log file in memory.
 */
import type { Entry } from "../Entry.ts"
import type { HardState } from "../HardState.ts"
import type { Batch } from "../Output.ts"
import type { SnapshotMeta } from "../SnapshotMeta.ts"
import {
  type Decode,
  type EntryLimit,
  estimateEntriesBytes,
  readEntries,
  writeEntries
} from "./EntryCodec.ts"
import type { Malformed } from "./Malformed.ts"
import { Reader } from "./Reader.ts"
import { readSnapshot, writeSnapshot } from "./SnapshotCodec.ts"
import { Writer } from "./Writer.ts"

/**
 * The part of a batch (one disk write, see `Output.ts`) that is stored.
 *
 * @category models
 */
export type StoredBatch = Pick<Batch, "hardState" | "truncateFrom" | "entries" | "snapshot">

/** The first byte of every record. Records are stored, so a change of their encoding needs a new version. */
const version = 1

export const encodeBatch = (batch: StoredBatch): Uint8Array => {
  const writer = makeVersionedWriter(256 + estimateEntriesBytes(batch.entries))
  writeBatch(writer, batch)
  return writer.finish()
}

export const decodeBatch: Decode<StoredBatch> = (bytes: Uint8Array, limit?: EntryLimit) =>
  decode(bytes, (reader) => readBatch(reader, limit))

export const encodeHardState = (hardState: HardState): Uint8Array => {
  const writer = makeVersionedWriter(64)
  writeHardState(writer, hardState)
  return writer.finish()
}

export const decodeHardState = (bytes: Uint8Array): HardState | Malformed =>
  decode(bytes, readHardState)

export const encodeSnapshotMeta = (snapshot: SnapshotMeta): Uint8Array => {
  const writer = makeVersionedWriter(256)
  writeSnapshot(writer, snapshot)
  return writer.finish()
}

export const decodeSnapshotMeta = (bytes: Uint8Array): SnapshotMeta | Malformed =>
  decode(bytes, readSnapshot)

export const encodeEntry = (entry: Entry): Uint8Array => {
  const writer = makeVersionedWriter(16 + estimateEntriesBytes([entry]))
  writeIndexedEntries(writer, [entry])
  return writer.finish()
}

export const decodeEntry: Decode<Entry> = (bytes: Uint8Array, limit?: EntryLimit) =>
  decode(bytes, (reader) => {
    const entries = readIndexedEntries(reader, limit)
    if (entries.length !== 1) reader.fail("expected exactly one entry")
    return entries[0]!
  })

const makeVersionedWriter = (initialCapacity: number): Writer => {
  const writer = new Writer(1 + initialCapacity)
  writer.byte(version)
  return writer
}

/** `reader.fail` does not throw: it records the first problem, which `finish` returns as `Malformed`. */
const decode = <A>(bytes: Uint8Array, read: (reader: Reader) => A): A | Malformed => {
  const reader = new Reader(new Uint8Array(bytes))
  if (reader.byte() !== version) reader.fail("unknown version")
  return reader.finish(read(reader))
}

const writeBatch = (writer: Writer, batch: StoredBatch): void => {
  writeHardState(writer, batch.hardState)
  writer.boolean(batch.truncateFrom !== undefined)
  if (batch.truncateFrom !== undefined) writer.varint(batch.truncateFrom)
  writer.boolean(batch.snapshot !== undefined)
  if (batch.snapshot !== undefined) writeSnapshot(writer, batch.snapshot)
  writeIndexedEntries(writer, batch.entries)
}

const readBatch = (reader: Reader, limit?: EntryLimit): StoredBatch => ({
  hardState: readHardState(reader),
  truncateFrom: reader.boolean() ? reader.varint() : undefined,
  snapshot: reader.boolean() ? readSnapshot(reader) : undefined,
  entries: readIndexedEntries(reader, limit)
})

const writeHardState = (writer: Writer, { term, vote, commit }: HardState): void => {
  writer.varint(term)
  writer.boolean(vote !== undefined)
  if (vote !== undefined) writer.string(vote)
  writer.varint(commit)
}

const readHardState = (reader: Reader): HardState => ({
  term: reader.varint(),
  vote: reader.boolean() ? reader.string() : undefined,
  commit: reader.varint()
})

/** A record delta-encodes the terms of its entries from this base. */
const baseTerm = 0

/** Writes the first index and then the entries. An empty list has the first index 0. */
const writeIndexedEntries = (writer: Writer, entries: ReadonlyArray<Entry>): void => {
  const firstIndex = entries[0]?.index ?? 0
  writer.varint(firstIndex)
  writeEntries(writer, entries, firstIndex, baseTerm)
}

const readIndexedEntries = (reader: Reader, limit?: EntryLimit): ReadonlyArray<Entry> => {
  const firstIndex = reader.varint()
  const entries = readEntries(reader, firstIndex, baseTerm, limit)
  if (entries.length === 0 && firstIndex !== 0) reader.fail("a first index without entries")
  return entries
}
