/**
 * Encodes and decodes the header of a segment (one file of the write-ahead log). The header fills the file's
 * first page. This is a stored format; `FormatMarker.ts` has its version.
 *
 * The header holds the file's length and a random salt for the checksums of its records. The salt is
 * unpredictable, so neither stale disk contents nor user data can pass as a valid record.
 */
import * as Crc32c from "@distri/store/value/Crc32c"
import {
  formatVersion,
  magicNumbers,
  markerBytes,
  readMarker,
  writeMarker
} from "./FormatMarker.ts"

/** The unit that a disk writes atomically. */
export const sectorBytes = 512

/**
 * Records start on page boundaries, so a write that a crash interrupts cannot damage an earlier record
 * (WA3).
 */
export const pageBytes = 4096

/** Rounds `bytes` up to a multiple of the page size. */
export const alignToPage = (bytes: number): number => Math.ceil(bytes / pageBytes) * pageBytes

export interface SegmentHeader {
  readonly salt: number
  /** The length of the file. Without it, a file truncated between two records would look complete. */
  readonly bytes: number
}

const saltOffset = markerBytes
const fileLengthOffset = saltOffset + 4
const checksumOffset = fileLengthOffset + 4

export const encodeSegmentHeader = ({ salt, bytes }: SegmentHeader): Uint8Array => {
  const page = new Uint8Array(pageBytes)
  writeMarker(page, magicNumbers.segment)
  const view = new DataView(page.buffer)
  view.setUint32(saltOffset, salt, true)
  view.setUint32(fileLengthOffset, bytes, true)
  view.setUint32(checksumOffset, Crc32c.of(page.subarray(0, checksumOffset)), true)
  return page
}

/**
 * Decodes a header. If a newer release wrote it, returns its format version as `newer`. If it is damaged,
 * returns undefined.
 */
export const decodeSegmentHeader = (
  page: Uint8Array
): SegmentHeader | { readonly newer: number } | undefined => {
  const version = readMarker(page, magicNumbers.segment)
  if (version === undefined || page.length < pageBytes) return undefined
  if (version > formatVersion) return { newer: version }
  const view = new DataView(page.buffer, page.byteOffset)
  if (view.getUint32(checksumOffset, true) !== Crc32c.of(page.subarray(0, checksumOffset)))
    return undefined
  return { salt: view.getUint32(saltOffset, true), bytes: view.getUint32(fileLengthOffset, true) }
}
