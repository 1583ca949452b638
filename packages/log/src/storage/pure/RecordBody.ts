/**
 * Encodes and decodes the bodies of the three kinds of write-ahead log record (see `Record.ts`).
 *
 * This is an on-disk format. A head is the checkpoint of the log's state that starts each segment file. A
 * compaction records a snapshot and the first index to keep. A `batches` body holds batches, each of which is
 * one disk write that Raft has asked for. A head and a compaction store their Raft state as a batch too.
 * Every decoder returns undefined if the body is malformed.
 */
import type { Entry } from "@distri/raft/Entry"
import type { Batch } from "@distri/raft/Output"
import { decodeBatch, encodeBatch, type StoredBatch } from "@distri/raft/wire/RecordCodec"
import { Reader } from "@distri/raft/wire/Reader"
import { Writer } from "@distri/raft/wire/Writer"
import type { Compaction, LogState } from "./LogState.ts"

/** `entries` are the initial entries of the log. Only the head of the very first segment has any. */
export const encodeHead = (state: LogState, entries: ReadonlyArray<Entry> = []): Uint8Array => {
  const { hardState, snapshot } = state
  const writer = new Writer(512)
  writer.string(state.log)
  writer.string(state.previousSnapshot)
  writer.varint(state.lastIndex)
  writer.byteArray(encodeBatch({ hardState, truncateFrom: undefined, entries, snapshot }))
  return writer.finish()
}

/** `state` is the state before `entries` are appended. */
export const decodeHead = (
  bytes: Uint8Array
): { readonly state: LogState; readonly entries: ReadonlyArray<Entry> } | undefined => {
  const reader = new Reader(bytes)
  const head = {
    log: reader.string(),
    previousSnapshot: reader.string(),
    lastIndex: reader.varint()
  }
  const batch = decodeBatch(reader.byteArray())
  if ("problem" in batch || "problem" in reader.finish(head)) return undefined
  const { hardState, snapshot, entries } = batch
  return snapshot === undefined ? undefined : { state: { ...head, hardState, snapshot }, entries }
}

export const encodeCompaction = ({ hardState, snapshot, keepFrom }: Compaction): Uint8Array => {
  const writer = new Writer(512)
  writer.varint(keepFrom)
  writer.byteArray(encodeBatch({ hardState, truncateFrom: undefined, entries: [], snapshot }))
  return writer.finish()
}

export const decodeCompaction = (bytes: Uint8Array): Compaction | undefined => {
  const reader = new Reader(bytes)
  const parts = reader.finish({ keepFrom: reader.varint(), batch: reader.byteArray() })
  if ("problem" in parts) return undefined
  const batch = decodeBatch(parts.batch)
  if ("problem" in batch) return undefined
  const { hardState, snapshot } = batch
  return snapshot === undefined ? undefined : { hardState, snapshot, keepFrom: parts.keepFrom }
}

const prefixBytes = 4

/** The size of a `batches` body, in which each batch has a length prefix. */
export const batchesBytes = (batches: ReadonlyArray<Uint8Array>): number =>
  batches.reduce((sum, { length }) => sum + prefixBytes + length, 0)

/** Writes the encoded batches, each with its length prefix, starting at `position`. */
export const writeBatches = (
  buffer: Uint8Array,
  position: number,
  batches: ReadonlyArray<Uint8Array>
): void => {
  const view = new DataView(buffer.buffer, buffer.byteOffset)
  let offset = position
  for (const batch of batches) {
    view.setUint32(offset, batch.length, true)
    buffer.set(batch, offset + prefixBytes)
    offset += prefixBytes + batch.length
  }
}

export const decodeBatches = (bytes: Uint8Array): ReadonlyArray<StoredBatch> | undefined => {
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  const batches: Array<StoredBatch> = []
  let position = 0
  while (position + prefixBytes <= bytes.length) {
    const start = position + prefixBytes
    const end = start + view.getUint32(position, true)
    const batch = end <= bytes.length ? decodeBatch(bytes.subarray(start, end)) : undefined
    if (batch === undefined || "problem" in batch) return undefined
    batches.push(batch)
    position = end
  }
  return position === bytes.length ? batches : undefined
}

/** The batches that share one record. */
interface BatchGroup {
  readonly batches: Array<Batch>
  readonly encoded: Array<Uint8Array>
  bytes: number
}

const groupMaxBytes = 1024 * 1024

/**
 * Packs the batches, in order, into record bodies of at most 1 MiB plus length prefixes. A batch is never
 * split (WA1), so a larger batch gets a record of its own. Returns one element per record: `write` writes
 * its body of `length` bytes, and `lastIndex` is its highest entry index, or 0 if it has no entries.
 */
export const mergeBatches = (batches: ReadonlyArray<Batch>) => {
  const groups: Array<BatchGroup> = []
  for (const batch of batches) {
    const encoded = encodeBatch(batch)
    const group = groups.at(-1)
    if (group === undefined || group.bytes + encoded.length > groupMaxBytes) {
      groups.push({ batches: [batch], encoded: [encoded], bytes: encoded.length })
    } else {
      group.batches.push(batch)
      group.encoded.push(encoded)
      group.bytes += encoded.length
    }
  }
  return groups.map(({ batches: grouped, encoded }) => ({
    batches: grouped,
    kind: "batches" as const,
    length: batchesBytes(encoded),
    write: (buffer: Uint8Array, position: number) => writeBatches(buffer, position, encoded),
    lastIndex: Math.max(0, ...grouped.map(({ entries }) => entries.at(-1)?.index ?? 0))
  }))
}
