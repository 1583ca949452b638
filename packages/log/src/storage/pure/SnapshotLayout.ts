/**
 * The layout of a snapshot file: chunks of 256 KiB, each preceded by its 4-byte checksum, and then a footer.
 * A reader can start at any offset and still detects corruption before it returns a chunk.
 *
 * This is a stored format: a change needs a new `formatVersion`.
 */
import * as Crc32c from "@distri/store/value/Crc32c"
import * as Hex from "effect/encoding/Hex"
import {
  formatVersion,
  magicNumbers,
  markerBytes,
  readMarker,
  writeMarker
} from "./FormatMarker.ts"

/** The data of a full chunk, without its checksum. Only the last chunk may be shorter. */
export const chunkBytes = 256 * 1024
export const checksumBytes = 4
const strideBytes = chunkBytes + checksumBytes
/** The snapshot's length in the footer is a little-endian 64-bit integer. */
const lengthBytes = 8
const digestBytes = 32

/**
 * The footer holds the format marker (`FormatMarker.ts`), the snapshot's length and SHA-256, and its own
 * checksum.
 */
export const footerBytes = markerBytes + lengthBytes + digestBytes + checksumBytes
const footerLengthAt = markerBytes
const footerDigestAt = footerLengthAt + lengthBytes
const footerChecksumAt = footerBytes - checksumBytes

export interface Footer {
  /** The length of the snapshot, without checksums and footer. */
  readonly bytes: number
  /** SHA-256, in hexadecimal. */
  readonly digest: string
}

export const fileBytes = (snapshotBytes: number): number =>
  snapshotBytes + checksumBytes * Math.ceil(snapshotBytes / chunkBytes) + footerBytes

/**
 * Locates the chunk that contains byte `offset` of the snapshot. `position` and `length` are the chunk's
 * range in the file, including its checksum.
 */
export const chunkAt = (
  offset: number,
  snapshotBytes: number
): { readonly index: number; readonly position: number; readonly length: number } => {
  const index = Math.floor(offset / chunkBytes)
  const length = Math.min(chunkBytes, snapshotBytes - index * chunkBytes) + checksumBytes
  return { index, position: index * strideBytes, length }
}

/**
 * Writes the checksum into the first four bytes of `chunk`. The chunk's index seeds the checksum, so a
 * chunk at the wrong position fails verification.
 */
export const writeChunkChecksum = (chunk: Uint8Array, index: number): void => {
  const checksum = Crc32c.of(chunk.subarray(checksumBytes), index)
  new DataView(chunk.buffer, chunk.byteOffset).setUint32(0, checksum, true)
}

/** `chunk` begins with its checksum, as in the file. */
export const isChunkIntact = (chunk: Uint8Array, index: number, expectedLength: number): boolean =>
  chunk.length === expectedLength &&
  new DataView(chunk.buffer, chunk.byteOffset).getUint32(0, true) ===
    Crc32c.of(chunk.subarray(checksumBytes), index)

export const encodeFooter = ({ bytes, digest }: Footer): Uint8Array => {
  const footer = new Uint8Array(footerBytes)
  writeMarker(footer, magicNumbers.snapshot)
  const view = new DataView(footer.buffer)
  view.setUint32(footerLengthAt, bytes % 2 ** 32, true)
  view.setUint32(footerLengthAt + 4, Math.floor(bytes / 2 ** 32), true)
  for (let at = 0; at < digestBytes; at++)
    footer[footerDigestAt + at] = Number.parseInt(digest.slice(2 * at, 2 * at + 2), 16)
  view.setUint32(footerChecksumAt, Crc32c.of(footer.subarray(0, footerChecksumAt)), true)
  return footer
}

/** Returns undefined if the footer is damaged, has another `formatVersion`, or does not match `fileSize`. */
export const decodeFooter = (footer: Uint8Array, fileSize: number): Footer | undefined => {
  if (footer.length !== footerBytes) return undefined
  if (readMarker(footer, magicNumbers.snapshot) !== formatVersion) return undefined
  const view = new DataView(footer.buffer, footer.byteOffset)
  const checksum = Crc32c.of(footer.subarray(0, footerChecksumAt))
  if (view.getUint32(footerChecksumAt, true) !== checksum) return undefined
  const bytes =
    view.getUint32(footerLengthAt, true) + view.getUint32(footerLengthAt + 4, true) * 2 ** 32
  if (fileBytes(bytes) !== fileSize) return undefined
  return { bytes, digest: Hex.encode(footer.subarray(footerDigestAt, footerChecksumAt)) }
}
