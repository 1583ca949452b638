/**
 * Encodes and decodes the `identity` file, which records the cloud and node that own a data folder. A change
 * to its layout needs a new `formatVersion`.
 *
 * ```
 * format marker | CRC-32C of the body (u32, little-endian) | body: the fields of `Identity`, in order
 * ```
 */
import { Reader } from "@distri/raft/wire/Reader"
import { Writer } from "@distri/raft/wire/Writer"
import * as Crc32c from "@distri/store/value/Crc32c"
import {
  formatVersion,
  magicNumbers,
  markerBytes,
  readMarker,
  writeMarker
} from "./FormatMarker.ts"

export interface Identity {
  /** The name of the cloud. */
  readonly cluster: string
  readonly node: string
  /** The random id of this storage. Under a new one, Raft treats the node as a new member. */
  readonly incarnation: string
  /**
   * Normally 0. While a damaged log is being moved to the subfolder `damaged-<n>`, this is `n`, and the
   * other files in the folder still belong to the previous incarnation.
   */
  readonly quarantineNumber: number
}

const checksumBytes = 4
const bodyOffset = markerBytes + checksumBytes

export const encodeIdentity = (identity: Identity): Uint8Array => {
  const writer = new Writer(256)
  writer.string(identity.cluster)
  writer.string(identity.node)
  writer.string(identity.incarnation)
  writer.varint(identity.quarantineNumber)
  const body = writer.finish()
  const bytes = new Uint8Array(bodyOffset + body.length)
  writeMarker(bytes, magicNumbers.identity)
  new DataView(bytes.buffer).setUint32(markerBytes, Crc32c.of(body), true)
  bytes.set(body, bodyOffset)
  return bytes
}

/**
 * If the file is damaged, returns undefined. If a newer release wrote it, returns its format version as
 * `newer`.
 */
export const decodeIdentity = (
  bytes: Uint8Array
): Identity | { readonly newer: number } | undefined => {
  const version = readMarker(bytes, magicNumbers.identity)
  if (version === undefined || bytes.length < bodyOffset) return undefined
  if (version > formatVersion) return { newer: version }
  const body = bytes.subarray(bodyOffset)
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  if (view.getUint32(markerBytes, true) !== Crc32c.of(body)) return undefined
  const reader = new Reader(body)
  const decoded = reader.finish({
    cluster: reader.string(),
    node: reader.string(),
    incarnation: reader.string(),
    quarantineNumber: reader.varint()
  })
  const isMalformed = "problem" in decoded
  return isMalformed ? undefined : decoded
}
