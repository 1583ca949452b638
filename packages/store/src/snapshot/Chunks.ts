/**
 * Frames a snapshot as checksummed chunks, and reassembles them from a stream that is split anywhere.
 * Snapshots are stored and sent between nodes, so the layout of a chunk must not change:
 *
 * ```
 * CRC-32C of length and content (u32, big-endian) | length of the content (u32, big-endian) | content
 * ```
 */
import { invariant } from "../invariant.ts"
import * as Crc32c from "../value/Crc32c.ts"
import * as Work from "../Work.ts"

/**
 * The target content size of a chunk. The snapshot's encoder ends a chunk once it has reached this size, so a
 * chunk can be larger.
 */
export const chunkBytes = 256 * 1024

/** The maximum content size. The reader never allocates more, even if the length field is corrupt. */
export const chunkMaxBytes = 4 * 1024 * 1024

/** The size of the header: checksum and length. */
export const headerBytes = 8
const lengthOffset = 4

/** Frames `content`, which must not be empty. @category encoding */
export const chunk = (content: Uint8Array): Uint8Array => {
  const bytes = new Uint8Array(headerBytes + content.length)
  bytes.set(content, headerBytes)
  return writeHeader(bytes)
}

/** Writes the header in place. The content must start at offset `headerBytes`. @category encoding */
export const writeHeader = (bytes: Uint8Array): Uint8Array => {
  const length = bytes.length - headerBytes
  invariant(
    length <= chunkMaxBytes,
    "ST18: a chunk must not exceed the size that the reader accepts"
  )
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  view.setUint32(lengthOffset, length)
  view.setUint32(0, Crc32c.of(bytes.subarray(lengthOffset)))
  return bytes
}

/** @category models */
export interface Reader {
  /** Consumes the next bytes of the stream. Returns an error message if they are invalid. */
  readonly push: (bytes: Uint8Array) => Work.Work<string | undefined>
  /** The index and stream offset of the current chunk, for error messages. */
  readonly where: () => string
  /** The stream offset of the current chunk. */
  readonly offset: () => number
  /** Whether the bytes pushed so far end with a complete chunk, or none were pushed. */
  readonly isAtBoundary: () => boolean
}

/**
 * Creates a reader that passes each chunk's content to `onContent`, which may return an error message. Do not
 * push more bytes after an error.
 *
 * @category decoding
 */
export const makeReader = (
  onContent: (content: Uint8Array) => Work.Work<string | undefined>
): Reader => {
  // Holds the current chunk. It has room only for the header, until `readHeader` knows the length.
  let buffer = new Uint8Array(headerBytes)
  let filled = 0
  let chunkIndex = 0
  let chunkOffset = 0

  const readHeader = (): string | undefined => {
    const length = new DataView(buffer.buffer).getUint32(lengthOffset)
    if (length === 0 || length > chunkMaxBytes) return `invalid chunk length: ${length} bytes`
    const header = buffer
    buffer = new Uint8Array(headerBytes + length)
    buffer.set(header)
    return
  }

  function* finishChunk(): Work.Steps<string | undefined> {
    const checksum = new DataView(buffer.buffer).getUint32(0)
    if (Crc32c.of(buffer.subarray(lengthOffset)) !== checksum) return "checksum mismatch"
    const issue = yield* Work.wait(onContent(buffer.subarray(headerBytes)))
    if (issue !== undefined) return issue
    chunkIndex += 1
    chunkOffset += buffer.length
    buffer = new Uint8Array(headerBytes)
    filled = 0
    return
  }

  return {
    push: Work.fn(function* (pushed: Uint8Array) {
      for (let at = 0; at < pushed.length;) {
        const copyBytes = Math.min(pushed.length - at, buffer.length - filled)
        buffer.set(pushed.subarray(at, at + copyBytes), filled)
        at += copyBytes
        filled += copyBytes
        if (filled < buffer.length) return
        const issue = filled === headerBytes ? readHeader() : yield* finishChunk()
        if (issue !== undefined) return issue
      }
      return
    }),
    where: () => `chunk ${chunkIndex}, at byte ${chunkOffset}`,
    offset: () => chunkOffset,
    isAtBoundary: () => filled === 0
  }
}
