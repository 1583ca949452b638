/**
 * Writes and reads the 32 bytes in front of an envelope's encrypted body. This is a stored format.
 *
 * ```
 * offset  field        value
 * 0       magic        "DSTI"
 * 4       version      1
 * 5       bits         0, 1, 2 or 4
 * 6       flags        0
 * 7       reserved     0
 * 8       body length  u32, big-endian
 * 12      seal id      16 bytes
 * 28      checksum     CRC-32 of bytes 0 to 27, big-endian
 * ```
 *
 * `bits` is 0 if the body is stored directly. Otherwise the body is hidden in that many low bits of each
 * sample (one colour channel of one pixel) of a picture. The seal id is a random value that is
 * authenticated with the body. The header only locates the body; the body's authentication tag protects the
 * content.
 *
 * **Gotchas.** The checksum is verified before the version, so a damaged file is never reported as
 * needing a newer release. Later versions must keep the magic and the checksum at the same offsets.
 */
import { crc32 } from "@distri/rpc/base/crc32"
import { HeaderDamaged, type HeaderError, NotDistri, UnsupportedVersion } from "./EnvelopeError.ts"

/** @category constants */
export const headerBytes = 32
/** @category constants */
export const sealIdBytes = 16
/** The 12-byte nonce before the ciphertext, plus the 16-byte tag after it. @category constants */
export const bodyOverheadBytes = 28

const version = 1
const magic = [0x44, 0x53, 0x54, 0x49] // "DSTI"
const bodyLengthOffset = 8
const sealIdOffset = 12
const checksumOffset = 28
const allowedBits = [0, 1, 2, 4] as const

/**
 * Low bits per sample of a picture; 0 when the body is stored directly.
 *
 * @category models
 */
export type CarrierBits = (typeof allowedBits)[number]

/** @category models */
export interface EnvelopeHeader {
  readonly _tag: "EnvelopeHeader"
  readonly bits: CarrierBits
  readonly bodyBytes: number
  readonly sealId: Uint8Array
}

/**
 * Encodes the header for a body of `bodyBytes` bytes.
 *
 * @category functions
 */
export const write = (bits: CarrierBits, sealId: Uint8Array, bodyBytes: number): Uint8Array => {
  const bytes = new Uint8Array(headerBytes)
  const view = new DataView(bytes.buffer)
  bytes.set(magic)
  bytes[4] = version
  bytes[5] = bits
  view.setUint32(bodyLengthOffset, bodyBytes)
  bytes.set(sealId, sealIdOffset)
  view.setUint32(checksumOffset, crc32(bytes.subarray(0, checksumOffset)))
  return bytes
}

/**
 * Reads the header at the start of `bytes`.
 *
 * `fits` checks that the file can hold a body of the declared length, before any allocation (IM7).
 *
 * @category functions
 */
export const read = (
  bytes: Uint8Array,
  fits: (bits: CarrierBits, bodyBytes: number) => boolean
): EnvelopeHeader | HeaderError => {
  if (bytes.length < magic.length || magic.some((byte, at) => bytes[at] !== byte)) {
    return new NotDistri()
  }
  if (bytes.length < headerBytes) return new HeaderDamaged()
  const view = new DataView(bytes.buffer, bytes.byteOffset, headerBytes)
  if (view.getUint32(checksumOffset) !== crc32(bytes.subarray(0, checksumOffset))) {
    return new HeaderDamaged()
  }
  if (bytes[4] !== version) return new UnsupportedVersion({ found: `version ${bytes[4]}` })
  if (bytes[6] !== 0) return new UnsupportedVersion({ found: `flags ${bytes[6]}` })
  if (bytes[7] !== 0) return new UnsupportedVersion({ found: `reserved byte ${bytes[7]}` })
  const bits = allowedBits.find((known) => known === bytes[5])
  const bodyBytes = view.getUint32(bodyLengthOffset)
  // Sealing rejects empty content, so a valid body is longer than its overhead.
  if (bits === undefined || bodyBytes <= bodyOverheadBytes || !fits(bits, bodyBytes)) {
    return new HeaderDamaged()
  }
  const sealId = bytes.slice(sealIdOffset, sealIdOffset + sealIdBytes)
  return { _tag: "EnvelopeHeader", bits, bodyBytes, sealId }
}
