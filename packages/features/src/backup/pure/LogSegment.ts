/**
 * Encodes a segment: one object of the log archive (CB1). This is a stored format, with big-endian numbers:
 *
 * ```
 * segment = "DLOG" | format (u8) | block... | SHA-256 of the object's key and of all bytes before
 * block   = original length (u32) | stored length (u32) | Brotli, or the original if the lengths are equal
 * entry   = log time (f64) | length (i32; -1 for an internal entry) | command
 * ```
 *
 * The blocks hold whole entries with consecutive indexes, or the chunks of a snapshot (`Housekeeping.ts`). The key
 * says which, and has the first index. The checksum covers the key, so a segment is valid in one place only.
 */
import type { Sha256 } from "@distri/store/value/Sha256"
import type { LogIndex, LogTime } from "@distri/store/value/LogIndex"

/** As in `log/protocol/ReplicatedLog.ts`, which is above this folder. */
export interface LogEntry {
  readonly index: LogIndex
  readonly time: LogTime
  readonly kind: "command" | "internal"
  readonly data: Uint8Array
}

/** `backup/segmentTools.ts` has those of the platform. */
export interface Tools {
  readonly makeHash: () => Sha256
  readonly compress: (bytes: Uint8Array) => Uint8Array
  readonly decompress: (bytes: Uint8Array, length: number) => Uint8Array
}

const format = 1
const header = Uint8Array.of(0x44, 0x4c, 0x4f, 0x47, format)
const hashBytes = 32
const blockHeaderBytes = 8
export const entryHeaderBytes = 12

export const viewOf = (bytes: Uint8Array) =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length)

const beginHash = (key: string, tools: Tools) => {
  const hash = tools.makeHash()
  hash.update(Uint8Array.from(key, (letter) => letter.charCodeAt(0)))
  return hash
}

/** Yields after each block, so that the caller can run other work in between. */
export function* encode(
  key: string,
  blocks: Iterable<Uint8Array>,
  tools: Tools
): Generator<Uint8Array, void> {
  const hash = beginHash(key, tools)
  hash.update(header)
  yield header
  for (const block of blocks) {
    const compressed = tools.compress(block)
    const stored = compressed.length < block.length ? compressed : block
    const bytes = new Uint8Array(blockHeaderBytes + stored.length)
    viewOf(bytes).setUint32(0, block.length)
    viewOf(bytes).setUint32(4, stored.length)
    bytes.set(stored, blockHeaderBytes)
    hash.update(bytes)
    yield bytes
  }
  yield hash.digest()
}

/** Verifies the whole segment. Returns what is wrong with it, or its blocks, which are decompressed on demand. */
export const decode = (
  key: string,
  bytes: Uint8Array,
  tools: Tools
): string | Generator<Uint8Array, void> => {
  const end = bytes.length - hashBytes
  if (end < header.length || header.subarray(0, 4).some((byte, at) => bytes[at] !== byte))
    return "it is not a log segment"
  if (bytes[4] !== format)
    return `it has format ${bytes[4]}, and this release reads format ${format}`
  const hash = beginHash(key, tools)
  hash.update(bytes.subarray(0, end))
  return hash.digest().every((byte, at) => bytes[end + at] === byte)
    ? blocksOf(bytes.subarray(header.length, end), tools)
    : "its checksum does not match"
}

function* blocksOf(bytes: Uint8Array, tools: Tools): Generator<Uint8Array, void> {
  const view = viewOf(bytes)
  for (let at = 0; at < bytes.length;) {
    const [length, start] = [view.getUint32(at), at + blockHeaderBytes]
    at = start + view.getUint32(at + 4)
    const stored = bytes.subarray(start, at)
    yield stored.length === length ? stored : tools.decompress(stored, length)
  }
}

/** Writes at the offset `at`, and returns the next. `view` is that of `block`. */
export const writeEntry = (
  block: Uint8Array,
  view: DataView,
  at: number,
  { data, kind, time }: LogEntry
): number => {
  view.setFloat64(at, time)
  view.setInt32(at + 8, kind === "internal" ? -1 : data.length)
  if (kind === "internal") return at + entryHeaderBytes
  block.set(data, at + entryHeaderBytes)
  return at + entryHeaderBytes + data.length
}

export const blockOf = (entries: ReadonlyArray<LogEntry>): Uint8Array => {
  const block = new Uint8Array(
    entries.reduce((sum, { data }) => sum + entryHeaderBytes + data.length, 0)
  )
  const view = viewOf(block)
  return block.subarray(
    0,
    entries.reduce((at, entry) => writeEntry(block, view, at, entry), 0)
  )
}

/** The entries share the memory of `block`. */
export const entriesOf = (block: Uint8Array, firstIndex: number): Array<LogEntry> => {
  const view = viewOf(block)
  const entries: Array<LogEntry> = []
  for (let at = 0; at < block.length;) {
    const [time, length, start] = [
      view.getFloat64(at),
      view.getInt32(at + 8),
      at + entryHeaderBytes
    ]
    at = start + Math.max(0, length)
    const [index, kind] = [firstIndex + entries.length, length < 0 ? "internal" : "command"]
    entries.push({ index, time, kind, data: block.subarray(start, at) } as LogEntry)
  }
  return entries
}
