/**
 * Hand-written encoding of the fields of a head (`Head.ts`). This is a wire format. Each RPC encodes two
 * heads and decodes two, which would take half of the RPC's time with a schema codec.
 *
 * A number is a little-endian f64. A length is a u16be. A string is its length in bytes,
 * followed by UTF-8.
 *
 * `write` functions write to `buffer` at the given offset, and return the end offset. `read` functions read
 * from the range passed to `setInput`. Both use module-level state, so they are not re-entrant.
 */

const floatScratch = new DataView(new ArrayBuffer(8))
const floatBytes = new Uint8Array(floatScratch.buffer)
const encoder = new TextEncoder()
// `ignoreBOM` keeps a leading byte order mark in the string.
const decoder = new TextDecoder("utf-8", { ignoreBOM: true } as object)

/** The shared output buffer. Larger than the frame prefix (`Wire.ts`) plus the largest head (64 KiB). */
export const buffer = new Uint8Array(192 * 1024)

export const writeNumber = (offset: number, value: number): number => {
  floatScratch.setFloat64(0, value, true)
  buffer[offset] = floatBytes[0]!
  buffer[offset + 1] = floatBytes[1]!
  buffer[offset + 2] = floatBytes[2]!
  buffer[offset + 3] = floatBytes[3]!
  buffer[offset + 4] = floatBytes[4]!
  buffer[offset + 5] = floatBytes[5]!
  buffer[offset + 6] = floatBytes[6]!
  buffer[offset + 7] = floatBytes[7]!
  return offset + 8
}

/** Up to these lengths, a loop is faster than a native call. */
const loopTextLengthMax = 64
const loopCopyBytesMax = 160

export const writeText = (offset: number, text: string): number => {
  const { length } = text
  if (length <= loopTextLengthMax) {
    // A fast path for ASCII.
    let i = 0
    for (; i < length; i++) {
      const code = text.charCodeAt(i)
      if (code > 127) break
      buffer[offset + 2 + i] = code
    }
    if (i === length) {
      buffer[offset] = 0
      buffer[offset + 1] = length
      return offset + 2 + length
    }
  }
  return writePrefixed(offset, encoder.encode(text))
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

/** The unread range of `input` is `position` to `end`. */
let input: Uint8Array = buffer
let position = 0
let end = 0

export const setInput = (bytes: Uint8Array, start: number, stop: number): void => {
  input = bytes
  position = start
  end = stop
}

export const readByte = (): number =>
  position < end ? input[position++]! : throwMalformed("head is truncated")

/** Whether the next byte is `tag`, which marks an optional field. If so, skips the byte. */
export const readTag = (tag: number): boolean => {
  const isPresent = position < end && input[position] === tag
  if (isPresent) position++
  return isPresent
}

export const readLength = (): number => {
  const length = peekLength()
  position += 2
  return length
}

/** Reads the next length without advancing. */
export const peekLength = (): number => {
  if (position + 2 > end) throwMalformed("head is truncated")
  return (input[position]! << 8) | input[position + 1]!
}

const noBytes = new Uint8Array()

/** Reads length-prefixed bytes, as a view. */
export const readPrefixed = (): Uint8Array => {
  const length = readLength()
  if (length === 0) return noBytes
  if (position + length > end) throwMalformed("head is truncated")
  position += length
  return input.subarray(position - length, position)
}

export const writeLength = (offset: number, length: number): number => {
  buffer[offset] = length >>> 8
  buffer[offset + 1] = length
  return offset + 2
}

/** Writes length-prefixed bytes. */
export const writePrefixed = (offset: number, source: Uint8Array): number => {
  const { length } = source
  writeLength(offset, length)
  if (length <= loopCopyBytesMax)
    for (let i = 0; i < length; i++) buffer[offset + 2 + i] = source[i]!
  else buffer.set(source, offset + 2)
  return offset + 2 + length
}

const numberMax = Number.MAX_SAFE_INTEGER

/** Reads a number, which must be between 0 and `Number.MAX_SAFE_INTEGER`. */
export const readNumber = (): number => {
  if (position + 8 > end) throwMalformed("head is truncated")
  floatBytes[0] = input[position]!
  floatBytes[1] = input[position + 1]!
  floatBytes[2] = input[position + 2]!
  floatBytes[3] = input[position + 3]!
  floatBytes[4] = input[position + 4]!
  floatBytes[5] = input[position + 5]!
  floatBytes[6] = input[position + 6]!
  floatBytes[7] = input[position + 7]!
  position += 8
  const value = floatScratch.getFloat64(0, true)
  return value >= 0 && value <= numberMax ? value : throwMalformed("a number is out of range")
}

/** `maxLength` limits the length of the decoded string, not its bytes. */
export const readText = (maxLength: number): string => {
  const length = readLength()
  if (position + length > end) throwMalformed("head is truncated")
  const text = length === 0 ? "" : decoder.decode(input.subarray(position, position + length))
  position += length
  return text.length <= maxLength ? text : throwMalformed("a string is too long")
}

interface CacheEntry<A> {
  readonly bytes: Uint8Array
  readonly value: A
}

/** A power of two, so that a bit mask selects the slot. */
const cacheSlots = 64

/** A small cache of decoded values, keyed by their bytes. A collision evicts the older entry. */
export class DecodeCache<A> {
  readonly #slots: Array<CacheEntry<A> | undefined> = Array.from(
    { length: cacheSlots },
    () => undefined
  )
  readonly #decode: () => A

  /** `decode` uses the `read` functions. While it runs, the input ends after the bytes of the value. */
  constructor(decode: () => A) {
    this.#decode = decode
  }

  /** Decodes the next `length` bytes, or returns their cached value. */
  read(length: number): A {
    const start = position
    if (start + length > end) throwMalformed("head is truncated")
    let hash = length
    // Sample the whole range, because the cached service names often share a prefix.
    for (let i = start; i < start + length; i += 3) hash = (hash * 31 + input[i]!) | 0
    const slot = hash & (cacheSlots - 1)
    const cached = this.#slots[slot]
    if (cached !== undefined && inputEquals(cached.bytes, start, length)) {
      position = start + length
      return cached.value
    }
    const outerEnd = end
    end = start + length
    const value = this.#decode()
    this.#slots[slot] = { bytes: new Uint8Array(input.subarray(start, start + length)), value }
    position = start + length
    end = outerEnd
    return value
  }
}

const inputEquals = (cached: Uint8Array, start: number, length: number): boolean => {
  if (cached.length !== length) return false
  for (let i = 0; i < length; i++) if (cached[i] !== input[start + i]) return false
  return true
}
