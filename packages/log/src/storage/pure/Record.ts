/**
 * Writes and reads the records of the write-ahead log. A record is a 32-byte header, a body, and zero
 * padding up to the next 4 KiB page. This is a stored format: a change needs a new `formatVersion`.
 *
 * | offset | header field                           |
 * | ------ | -------------------------------------- |
 * | 0      | magic number, "drec" in ASCII          |
 * | 4      | format version                         |
 * | 6      | kind, as an index into `kinds`         |
 * | 8      | sequence number                        |
 * | 16     | length of the body                     |
 * | 20     | checksum of the previous record        |
 * | 24     | checksum of bytes 0 to 23              |
 * | 28     | checksum of bytes 0 to 27 and the body |
 *
 * The header has its own checksum, so the length of a torn (partly written) record can be trusted. Recovery
 * may drop a bad record only if a 512-byte sector within that length is still all zeros (WA5).
 *
 * A segment is one file of the log. Its random `salt` seeds the checksums (see `SegmentHeader.ts`).
 */
import * as Crc32c from "@distri/store/value/Crc32c"
import { formatVersion } from "./FormatMarker.ts"
import { pageBytes, sectorBytes, alignToPage } from "./SegmentHeader.ts"

export const headerBytes = 32

const kinds = ["head", "batches", "compact"] as const

/**
 * - `head`: the first record of each segment. Holds the `LogState`, so older segments can be deleted.
 * - `batches`: one or more of Raft's write batches.
 * - `compact`: a snapshot taken by this node now covers the log up to the snapshot's index.
 */
export type Kind = (typeof kinds)[number]

export interface Header {
  /** The `formatVersion` of the release that wrote the record. */
  readonly format: number
  readonly kind: Kind
  /** The sequence number: 1, 2, 3, ... without gaps, across segments and restarts. */
  readonly sequence: number
  /** The length of the body, in bytes. */
  readonly length: number
  /** The checksum of the previous record, which chains the records together. */
  readonly previousChecksum: number
  readonly checksum: number
}

/** Stored big-endian. All other numbers in the header are little-endian. */
const magic = 0x64726563

/**
 * Completes a record whose body is already in `buffer` at `headerBytes`: writes the header and the
 * padding. Returns the checksum of the record.
 */
export const finishRecord = (
  buffer: Uint8Array,
  salt: number,
  {
    kind,
    sequence,
    length,
    previousChecksum
  }: Pick<Header, "kind" | "sequence" | "length" | "previousChecksum">
): number => {
  const view = new DataView(buffer.buffer, buffer.byteOffset)
  view.setUint32(0, magic)
  view.setUint16(4, formatVersion, true)
  view.setUint16(6, kinds.indexOf(kind), true)
  view.setUint32(8, sequence % 2 ** 32, true)
  view.setUint32(12, Math.floor(sequence / 2 ** 32), true)
  view.setUint32(16, length, true)
  view.setUint32(20, previousChecksum, true)
  view.setUint32(24, Crc32c.of(buffer.subarray(0, 24), salt), true)
  const end = headerBytes + length
  const checksum = checksumOf(buffer, 0, end, salt)
  view.setUint32(28, checksum, true)
  buffer.fill(0, end, alignToPage(end))
  return checksum
}

/**
 * Returns undefined if there is no valid header at `position`, or if the body would extend past `bytes`.
 * `isIntact` verifies the body.
 */
export const readHeader = (
  bytes: Uint8Array,
  position: number,
  salt: number
): Header | undefined => {
  if (position + headerBytes > bytes.length) return undefined
  const view = new DataView(bytes.buffer, bytes.byteOffset + position)
  if (view.getUint32(0) !== magic) return undefined
  if (view.getUint32(24, true) !== Crc32c.of(bytes.subarray(position, position + 24), salt))
    return undefined
  const kind = kinds[view.getUint16(6, true)]
  const length = view.getUint32(16, true)
  if (kind === undefined || position + headerBytes + length > bytes.length) return undefined
  return {
    format: view.getUint16(4, true),
    kind,
    sequence: view.getUint32(8, true) + view.getUint32(12, true) * 2 ** 32,
    length,
    previousChecksum: view.getUint32(20, true),
    checksum: view.getUint32(28, true)
  }
}

export const isIntact = (
  bytes: Uint8Array,
  position: number,
  salt: number,
  header: Header
): boolean =>
  header.checksum === checksumOf(bytes, position, position + headerBytes + header.length, salt)

/** Whether a sector of the record is all zeros, as it is if it was never written. */
export const hasZeroSector = (bytes: Uint8Array, position: number, header: Header): boolean => {
  const end = position + headerBytes + header.length
  for (let sector = position; sector < end; sector += sectorBytes) {
    if (isZero(bytes.subarray(sector, Math.min(sector + sectorBytes, end)))) return true
  }
  return false
}

export const isZero = (bytes: Uint8Array): boolean => bytes.every((byte) => byte === 0)

/** The offset of the record that follows the one at `position`. */
export const nextRecordAt = (position: number, header: Header): number =>
  position + alignToPage(headerBytes + header.length)

/** Returns the offset of the first intact record at or after the page boundary `position`, if any. */
export const findRecord = (
  bytes: Uint8Array,
  position: number,
  salt: number
): number | undefined => {
  for (let page = position; page < bytes.length; page += pageBytes) {
    // Most pages are preallocated zeros.
    if (bytes[page] === 0) continue
    const header = readHeader(bytes, page, salt)
    if (header !== undefined && isIntact(bytes, page, salt, header)) return page
  }
  return undefined
}

/** Covers the record from `position` to `end`, except bytes 28 to 31, which hold the result. */
const checksumOf = (bytes: Uint8Array, position: number, end: number, salt: number): number =>
  Crc32c.of(
    bytes.subarray(position + headerBytes, end),
    Crc32c.of(bytes.subarray(position, position + 28), salt)
  )

export interface ScannedRecord {
  readonly position: number
  readonly header: Header
  /** A view, not a copy. */
  readonly body: Uint8Array
}

/**
 * Why the scan of a segment stopped, and at which offset.
 *
 * - `End`: it reached zeros (WA4) or the end of the file.
 * - `Torn`: the last record was only partly written, so it was never acknowledged (WA5).
 * - `Damaged`: it found corruption that a crash cannot explain (WA6).
 */
export interface ScanEnd {
  readonly _tag: "End" | "Torn" | "Damaged"
  readonly position: number
}

/**
 * Returns the records of a segment in order, up to the first offset without an intact record.
 *
 * Only the last record can be torn, since each record is written after the previous one is synced (WA2). If
 * an intact record follows a bad one, the bad one was once acknowledged, so it counts as damage.
 */
export const scanSegment = (
  bytes: Uint8Array,
  salt: number
): { readonly records: ReadonlyArray<ScannedRecord>; readonly scanEnd: ScanEnd } => {
  const records: Array<ScannedRecord> = []
  // The first page is the segment's header.
  let position = pageBytes
  while (position + headerBytes <= bytes.length) {
    const header = readHeader(bytes, position, salt)
    if (header === undefined || !isIntact(bytes, position, salt, header))
      return { records, scanEnd: classifyEnd(bytes, position, salt, header) }
    const body = bytes.subarray(position + headerBytes, position + headerBytes + header.length)
    records.push({ position, header, body })
    position = nextRecordAt(position, header)
  }
  return { records, scanEnd: { _tag: "End", position } }
}

const classifyEnd = (
  bytes: Uint8Array,
  position: number,
  salt: number,
  header: Header | undefined
): ScanEnd => {
  if (findRecord(bytes, position + pageBytes, salt) !== undefined)
    return { _tag: "Damaged", position }
  if (header !== undefined) {
    return { _tag: hasZeroSector(bytes, position, header) ? "Torn" : "Damaged", position }
  }
  // Sector writes are atomic, so a crash cannot leave a partial header.
  return {
    _tag: isZero(bytes.subarray(position, position + headerBytes)) ? "End" : "Damaged",
    position
  }
}
