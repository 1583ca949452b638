/**
 * Hand-written encoding of the fields of a head, the metadata of a request or reply (`Head.ts`). Each RPC
 * encodes two heads and decodes two, which would take half of the RPC's time with a schema codec.
 *
 * A number is an f64. A string is its byte length (u16be) followed by UTF-8. `put` functions write to
 * `buffer` and return the end offset. `take` functions read from the range passed to `open`. Both use
 * module-level state, so they are not re-entrant.
 */

const floatScratch = new Float64Array(1)
const floatBytes = new Uint8Array(floatScratch.buffer)
const encoder = new TextEncoder()
const decoder = new TextDecoder()

/** The shared output buffer. Large enough for the frame prefix (`Wire.ts`) and the largest head. */
export const buffer = new Uint8Array(0x10000 + 0x20000)

export const putNumber = (at: number, value: number): number => {
  floatScratch[0] = value
  buffer[at] = floatBytes[0]!
  buffer[at + 1] = floatBytes[1]!
  buffer[at + 2] = floatBytes[2]!
  buffer[at + 3] = floatBytes[3]!
  buffer[at + 4] = floatBytes[4]!
  buffer[at + 5] = floatBytes[5]!
  buffer[at + 6] = floatBytes[6]!
  buffer[at + 7] = floatBytes[7]!
  return at + 8
}

/** Up to these lengths, a loop is faster than a native call. */
const loopTextLengthMax = 64
const loopCopyBytesMax = 160

export const putText = (at: number, text: string): number => {
  const { length } = text
  if (length <= loopTextLengthMax) {
    let i = 0
    for (; i < length; i++) {
      const code = text.charCodeAt(i)
      if (code > 127) break
      buffer[at + 2 + i] = code
    }
    if (i === length) {
      buffer[at] = 0
      buffer[at + 1] = length
      return at + 2 + length
    }
  }
  const bytes = encoder.encode(text)
  const written = bytes.length
  buffer.set(bytes, at + 2)
  buffer[at] = written >>> 8
  buffer[at + 1] = written
  return at + 2 + written
}

/** Thrown when a head is truncated or invalid. Pass the caught value to `issueOf`. */
class Malformed {
  readonly issue: string
  constructor(issue: string) {
    this.issue = issue
  }
}

export const throwMalformed = (issue: string): never => {
  throw new Malformed(issue)
}

/** Returns the message of a `Malformed`. Rethrows any other error. */
export const issueOf = (error: unknown): string => {
  if (error instanceof Malformed) return error.issue
  throw error
}

/** The input. The unread range is `at` to `end`. */
let bytes: Uint8Array = buffer
let at = 0
let end = 0

export const open = (from: Uint8Array, start: number, stop: number): void => {
  bytes = from
  at = start
  end = stop
}

export const takeByte = (): number =>
  at < end ? bytes[at++]! : throwMalformed("head is truncated")

export const takeLength = (): number => {
  if (at + 2 > end) throwMalformed("head is truncated")
  const length = (bytes[at]! << 8) | bytes[at + 1]!
  at += 2
  return length
}

/** Reads the next length without advancing. */
export const peekLength = (): number => {
  if (at + 2 > end) throwMalformed("head is truncated")
  return (bytes[at]! << 8) | bytes[at + 1]!
}

const noBytes = new Uint8Array()

/** The unread bytes, as a view. */
export const rest = (): Uint8Array => bytes.subarray(at, end)

/** Reads length-prefixed bytes, as a view. */
export const takePrefixed = (): Uint8Array => {
  const length = takeLength()
  if (length === 0) return noBytes
  if (at + length > end) throwMalformed("head is truncated")
  at += length
  return bytes.subarray(at - length, at)
}

export const put = (at: number, piece: Uint8Array): number => {
  buffer.set(piece, at)
  return at + piece.length
}

export const putLength = (at: number, length: number): number => {
  buffer[at] = length >>> 8
  buffer[at + 1] = length
  return at + 2
}

/** Writes length-prefixed bytes. */
export const putPrefixed = (at: number, piece: Uint8Array): number => {
  const { length } = piece
  putLength(at, length)
  if (length <= loopCopyBytesMax) for (let i = 0; i < length; i++) buffer[at + 2 + i] = piece[i]!
  else buffer.set(piece, at + 2)
  return at + 2 + length
}

const numberMax = Number.MAX_SAFE_INTEGER

/** Reads a number, which must be between 0 and `Number.MAX_SAFE_INTEGER`. */
export const takeNumber = (): number => {
  if (at + 8 > end) throwMalformed("head is truncated")
  floatBytes[0] = bytes[at]!
  floatBytes[1] = bytes[at + 1]!
  floatBytes[2] = bytes[at + 2]!
  floatBytes[3] = bytes[at + 3]!
  floatBytes[4] = bytes[at + 4]!
  floatBytes[5] = bytes[at + 5]!
  floatBytes[6] = bytes[at + 6]!
  floatBytes[7] = bytes[at + 7]!
  at += 8
  const value = floatScratch[0]!
  return value >= 0 && value <= numberMax ? value : throwMalformed("a number is out of range")
}

export const takeText = (maxLength: number): string => {
  const length = takeLength()
  if (at + length > end) throwMalformed("head is truncated")
  const text = length === 0 ? "" : decoder.decode(bytes.subarray(at, at + length))
  at += length
  return text.length <= maxLength ? text : throwMalformed("a string is too long")
}

interface CacheEntry<A> {
  readonly bytes: Uint8Array
  readonly value: A
}

/** A small cache of decoded values, keyed by their bytes. A collision evicts the older entry. */
export class DecodeCache<A> {
  readonly #cached: Array<CacheEntry<A> | undefined> = Array.from({ length: 64 }, () => undefined)
  readonly #read: () => A

  constructor(read: () => A) {
    this.#read = read
  }

  /** Decodes the next `length` bytes, or returns their cached value. */
  take(length: number): A {
    const start = at
    if (start + length > end) throwMalformed("head is truncated")
    let hash = length
    // Sample the whole range, because the cached service names often share a prefix.
    for (let i = start; i < start + length; i += 3) hash = (hash * 31 + bytes[i]!) | 0
    const slot = hash & 63
    const cached = this.#cached[slot]
    if (cached !== undefined && inputEquals(cached.bytes, start, length)) {
      at = start + length
      return cached.value
    }
    const outerEnd = end
    end = start + length
    const value = this.#read()
    this.#cached[slot] = { bytes: bytes.slice(start, start + length), value }
    at = start + length
    end = outerEnd
    return value
  }
}

const inputEquals = (cached: Uint8Array, start: number, length: number): boolean => {
  if (cached.length !== length) return false
  for (let i = 0; i < length; i++) if (cached[i] !== bytes[start + i]) return false
  return true
}
