/**
 * Twelve bytes that identify each file of a data folder: a magic number, the format version, and a
 * checksum of both. Their layout is the same in every version, so an old release can distinguish a newer
 * file from a damaged one.
 */
import * as Crc32c from "@distri/store/value/Crc32c"

export const markerBytes = 12

/** The format version that this release writes. A release must also read all earlier versions. */
export const formatVersion = 1

/** The magic number of each kind of file: "dist", "wals" and "snap" in ASCII, stored big-endian. */
export const magicNumbers = {
  identity: 0x64697374,
  segment: 0x77616c73,
  snapshot: 0x736e6170
} as const

export const writeMarker = (bytes: Uint8Array, magic: number, version = formatVersion): void => {
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  view.setUint32(0, magic)
  view.setUint32(4, version, true)
  view.setUint32(8, Crc32c.of(bytes.subarray(0, 8)), true)
}

/** Returns the format version, or undefined if the marker is damaged or has another magic number. */
export const readMarker = (bytes: Uint8Array, magic: number): number | undefined => {
  if (bytes.length < markerBytes) return undefined
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  const isIntact = view.getUint32(8, true) === Crc32c.of(bytes.subarray(0, 8))
  return isIntact && view.getUint32(0) === magic ? view.getUint32(4, true) : undefined
}
