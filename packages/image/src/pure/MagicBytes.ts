/**
 * Detects the format of a file from its first bytes, before any decoder sees it.
 *
 * Decoders accept risky formats (SVG with scripts, PDF, fonts), so callers check the result against an
 * allowlist.
 */

/**
 * The error `UnsupportedCover` carries these names to the caller, so they must not change. `nothing` is an
 * empty file, and `something else` an unknown format.
 *
 * @category models
 */
export type Format =
  | "jpeg"
  | "png"
  | "webp"
  | "tiff"
  | "avif"
  | "heic"
  | "gif"
  | "bmp"
  | "jxl"
  | "text"
  | "nothing"
  | "something else"

const hasBytesAt = (
  bytes: Uint8Array,
  offset: number,
  ...expected: ReadonlyArray<number>
): boolean => expected.every((byte, index) => bytes[offset + index] === byte)

const hasAsciiAt = (bytes: Uint8Array, offset: number, text: string): boolean =>
  hasBytesAt(bytes, offset, ...Array.from(text, (character) => character.charCodeAt(0)))

/**
 * AVIF and HEIC share the HEIF container. Its header lists "brands": four-letter codes of the formats inside.
 */
const heifFormatOf = (bytes: Uint8Array): Format => {
  // The header starts with its size (32 bits, big-endian) and "ftyp". Only the size's low byte is read.
  const brands = String.fromCharCode(...bytes.subarray(8, bytes[3]))
  if (/avi[fs]/.test(brands)) return "avif"
  return /he[iv][cxms]/.test(brands) ? "heic" : "something else"
}

/** @category functions */
export const formatOf = (bytes: Uint8Array): Format => {
  if (bytes.length === 0) return "nothing"
  if (hasBytesAt(bytes, 0, 0xff, 0xd8, 0xff)) return "jpeg"
  if (hasBytesAt(bytes, 0, 0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a)) return "png"
  if (hasAsciiAt(bytes, 0, "RIFF") && hasAsciiAt(bytes, 8, "WEBP")) return "webp"
  if (hasAsciiAt(bytes, 0, "GIF8")) return "gif"
  if (hasAsciiAt(bytes, 4, "ftyp")) return heifFormatOf(bytes)
  // TIFF starts with its byte order ("II" or "MM") and its version: 42, or 43 for BigTIFF.
  for (const version of [42, 43])
    if (
      hasBytesAt(bytes, 0, 0x49, 0x49, version, 0) ||
      hasBytesAt(bytes, 0, 0x4d, 0x4d, 0, version)
    )
      return "tiff"
  if (hasAsciiAt(bytes, 0, "BM") && hasBytesAt(bytes, 6, 0, 0, 0, 0)) return "bmp"
  if (hasBytesAt(bytes, 0, 0xff, 0x0a) || hasAsciiAt(bytes, 4, "JXL ")) return "jxl"
  // Text has no control characters other than whitespace (tab to carriage return).
  return bytes.subarray(0, 64).every((byte) => byte >= 0x20 || (byte >= 0x09 && byte <= 0x0d))
    ? "text"
    : "something else"
}

/**
 * Whether the bytes start with the magic number of an envelope, which is then not hidden in a picture.
 *
 * @category functions
 */
export const isBareEnvelope = (bytes: Uint8Array): boolean => hasAsciiAt(bytes, 0, "DSTI")
