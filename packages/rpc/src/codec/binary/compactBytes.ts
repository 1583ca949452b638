/**
 * Writes and reads the primitives of the binary wire format of `CompactCodec.ts`.
 *
 * The first byte of a number, its tag, selects its encoding:
 *
 * | first byte | number                      |
 * | ---------- | --------------------------- |
 * | 0 to 252   | the byte itself             |
 * | 253        | unsigned, the next 16 bits  |
 * | 254        | signed, the next 32 bits    |
 * | 255        | a float, the next 64 bits   |
 *
 * Lengths and counts use the same encoding. All numbers are big-endian.
 *
 * A string is written as its length in UTF-16 units. Its characters follow after all values, in UTF-8 blocks
 * that many strings share, because encoding a block costs little more than encoding one string. The reader
 * reads blocks from the end of the message: they are stored in reverse order, and each is followed by its
 * byte length, encoded as above but always unsigned, and with the tag last.
 */
import { byteArrayBytes, containerBytes, memberBytes } from "../values/ValueLimits.ts"

const uint16Tag = 253
const int32Tag = 254
const floatTag = 255
/** The longest encodings of a number and of a block's byte length, with their tags. */
const numberBytesMax = 9
const blockTrailerBytesMax = 5

/** Up to these lengths, a loop over the characters is faster than a call of the platform's UTF-8 codec. */
const loopWriteLengthMax = 32
const loopReadBytesMax = 20
/**
 * The maximum size of a shared block, in UTF-16 units. V8 represents decoded strings as slices of their
 * block, so retaining one string retains one block instead of the whole message. A string above this
 * size gets a block of its own.
 */
const sharedBlockLengthMax = 1024
/** Longer blocks are encoded into a temporary array: reserving three bytes per character would waste memory. */
const inPlaceLengthMax = 4096

/**
 * Messages are written one after the other into a slab of this size, and each is returned as a view of it:
 * creating a view takes a tenth of the time of allocating an array. The price is that a small message keeps
 * its whole slab in memory, which is why the slab is small. A message that needs more than a slab gets a
 * buffer of its own.
 */
const slabBytes = 16 * 1024

const encoder = new TextEncoder() as TextEncoder & {
  readonly encodeInto: (text: string, into: Uint8Array) => { readonly written: number }
}
// Without `ignoreBOM`, a string would lose the byte order mark it starts with.
const decoder = new TextDecoder("utf-8", { ignoreBOM: true } as object)
// Faster than the decoder where Node.js offers it. Both replace malformed UTF-8.
const utf8Slice = (
  globalThis as {
    readonly Buffer?: { readonly prototype: { utf8Slice?: (from: number, to: number) => string } }
  }
).Buffer?.prototype.utf8Slice

// One shared instance: the codec always catches it, and a stack trace would cost microseconds.
const mismatch = new Error("mismatch between schema and value or bytes")

/** Ends writing or reading: the value or the bytes do not match the schema. */
export const fail = (): never => {
  throw mismatch
}

const isLowSurrogate = (unit: number): boolean => (unit & 0xfc00) === 0xdc00

/** Returns false, after a partial copy, if a character is not ASCII. */
const tryWriteAscii = (text: string, bytes: Uint8Array, position: number): boolean => {
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i)
    if (code > 127) return false
    bytes[position + i] = code
  }
  return true
}

export class Writer {
  #bytes = new Uint8Array(0)
  #view = new DataView(this.#bytes.buffer)
  /** The offset of the current message in `#bytes`. */
  #start = 0
  #position = 0
  /** The block that is being filled. `finish` writes it and the earlier blocks after the values. */
  #block = ""
  #earlierBlocks: Array<string> = []

  byte(value: number): void {
    const position = this.#reserve(1)
    this.#bytes[position] = value
    this.#position = position + 1
  }

  boolean(value: boolean): void {
    this.byte(value ? 1 : 0)
  }

  number(value: number): void {
    const position = this.#reserve(numberBytesMax)
    const integer = value | 0
    if (integer !== value || (integer === 0 && Object.is(value, -0))) {
      this.#bytes[position] = floatTag
      this.#view.setFloat64(position + 1, value)
      this.#position = position + 9
    } else if (integer >= 0 && integer < uint16Tag) {
      this.#bytes[position] = integer
      this.#position = position + 1
    } else if (integer >= 0 && integer <= 0xffff) {
      this.#bytes[position] = uint16Tag
      this.#view.setUint16(position + 1, integer)
      this.#position = position + 3
    } else {
      this.#bytes[position] = int32Tag
      this.#view.setInt32(position + 1, integer)
      this.#position = position + 5
    }
  }

  text(value: string): void {
    this.number(value.length)
    // An empty string must not start a block: `finish` writes no blocks at all if the current one is empty.
    if (value.length === 0) return
    const blockLength = this.#block.length
    // A leading low surrogate needs a new block, or it could pair with the end of the previous string.
    if (
      blockLength > 0 &&
      (blockLength + value.length > sharedBlockLengthMax || isLowSurrogate(value.charCodeAt(0)))
    ) {
      this.#earlierBlocks.push(this.#block)
      this.#block = value
    } else this.#block += value
  }

  binary(value: Uint8Array): void {
    this.number(value.length)
    const position = this.#reserve(value.length)
    this.#bytes.set(value, position)
    this.#position = position + value.length
  }

  /** Returns what was written since the last `finish`. */
  finish(): Uint8Array {
    if (this.#block.length > 0) this.#writeBlocks()
    const message = new Uint8Array(this.#bytes.buffer, this.#start, this.#position - this.#start)
    // A buffer that grew beyond a slab belongs to this message alone.
    if (this.#bytes.length > slabBytes) this.#replaceBuffer(new Uint8Array(0))
    this.#start = this.#position
    return message
  }

  /** Discards what was written since the last `finish`. */
  reset(): void {
    this.#position = this.#start
    this.#block = ""
    this.#earlierBlocks = []
  }

  #writeBlocks(): void {
    this.#writeBlock(this.#block)
    this.#block = ""
    if (this.#earlierBlocks.length === 0) return
    for (const block of this.#earlierBlocks.toReversed()) this.#writeBlock(block)
    this.#earlierBlocks = []
  }

  #writeBlock(block: string): void {
    const { length } = block
    if (length > inPlaceLengthMax) {
      const encoded = encoder.encode(block)
      const position = this.#reserve(encoded.length + blockTrailerBytesMax)
      this.#bytes.set(encoded, position)
      return this.#endBlock(position, encoded.length)
    }
    const position = this.#reserve(3 * length + blockTrailerBytesMax)
    const bytes = this.#bytes
    if (length <= loopWriteLengthMax && tryWriteAscii(block, bytes, position))
      return this.#endBlock(position, length)
    this.#endBlock(position, encoder.encodeInto(block, bytes.subarray(position)).written)
  }

  /** Writes the block's byte length after it, with the tag last. */
  #endBlock(from: number, length: number): void {
    const to = from + length
    if (length < uint16Tag) {
      this.#bytes[to] = length
      this.#position = to + 1
    } else if (length <= 0xffff) {
      this.#view.setUint16(to, length)
      this.#bytes[to + 2] = uint16Tag
      this.#position = to + 3
    } else {
      this.#view.setUint32(to, length)
      this.#bytes[to + 4] = int32Tag
      this.#position = to + 5
    }
  }

  /** Ensures capacity for `size` more bytes, and returns the write position. May replace `#bytes`. */
  #reserve(size: number): number {
    if (this.#position + size > this.#bytes.length) this.#moveToNewBuffer(size)
    return this.#position
  }

  #moveToNewBuffer(size: number): void {
    const written = this.#bytes.subarray(this.#start, this.#position)
    const needed = written.length + size
    const bytes = new Uint8Array(
      needed <= slabBytes ? slabBytes : Math.max(2 * written.length, needed + slabBytes)
    )
    bytes.set(written)
    this.#replaceBuffer(bytes)
    this.#position = written.length
  }

  #replaceBuffer(bytes: Uint8Array<ArrayBuffer>): void {
    this.#bytes = bytes
    this.#view = new DataView(bytes.buffer)
    this.#start = 0
    this.#position = 0
  }
}

/** Copying a float's bytes here costs less than creating a `DataView` for each message. */
const floatScratch = new DataView(new ArrayBuffer(8))

const int32At = (bytes: Uint8Array, position: number): number =>
  (bytes[position]! << 24) |
  (bytes[position + 1]! << 16) |
  (bytes[position + 2]! << 8) |
  bytes[position + 3]!

export class Reader {
  readonly #bytes: Uint8Array
  #position = 0
  /** The end of the unread bytes. Moves backward as blocks are read. */
  #end: number
  #block = ""
  #blockPosition = 0
  readonly #itemBytes: number
  readonly #sizeMax: number
  /** The estimated heap of what was read. Once it exceeds `sizeMax`, the next object or array fails. */
  size = 0

  constructor(bytes: Uint8Array, itemBytes = memberBytes, sizeMax = Infinity) {
    this.#bytes = bytes
    this.#end = bytes.length
    this.#itemBytes = itemBytes
    this.#sizeMax = sizeMax
  }

  /** Counts an object or array, before it is created. */
  container(members: number, items: number): void {
    this.size += containerBytes + members * memberBytes + items * this.#itemBytes
    if (this.size > this.#sizeMax) fail()
  }

  /** Whether an optional property follows. */
  isPresent(): boolean {
    if (!this.boolean()) return false
    this.size += memberBytes
    return true
  }

  byte(): number {
    return this.#bytes[this.#advance(1)]!
  }

  boolean(): boolean {
    const byte = this.byte()
    return byte === 1 || (byte === 0 ? false : fail())
  }

  number(): number {
    const first = this.byte()
    if (first < uint16Tag) return first
    const bytes = this.#bytes
    if (first === uint16Tag) {
      const position = this.#advance(2)
      return (bytes[position]! << 8) | bytes[position + 1]!
    }
    if (first === int32Tag) return int32At(bytes, this.#advance(4))
    const position = this.#advance(8)
    floatScratch.setInt32(0, int32At(bytes, position))
    floatScratch.setInt32(4, int32At(bytes, position + 4))
    return floatScratch.getFloat64(0)
  }

  /** Reads a count of bytes, or of items of at least one byte. Fails if the message is too short for them. */
  count(): number {
    const count = this.number()
    return count >>> 0 === count && count <= this.#end - this.#position ? count : fail()
  }

  text(): string {
    const length = this.number()
    if (length === 0) return ""
    if (this.#blockPosition === this.#block.length) {
      this.#block = this.#readBlock()
      this.#blockPosition = 0
    }
    const from = this.#blockPosition
    const to = from + length
    if (length >>> 0 !== length || to > this.#block.length) fail()
    this.#blockPosition = to
    this.size += memberBytes + length
    return this.#block.slice(from, to)
  }

  /** The result shares memory with the message. */
  binaryView(): Uint8Array {
    const length = this.count()
    const from = this.#advance(length)
    this.size += byteArrayBytes - containerBytes
    this.container(0, 0)
    return this.#bytes.subarray(from, from + length)
  }

  /** Fails if bytes or characters are left unread. */
  end(): void {
    if (this.#position !== this.#end || this.#blockPosition !== this.#block.length) fail()
  }

  #readBlock(): string {
    const to = this.#locateBlock()
    const from = this.#end
    const bytes = this.#bytes
    if (to - from <= loopReadBytesMax) {
      const text = asciiText(bytes, from, to)
      if (text !== undefined) return text
    }
    return utf8Slice === undefined
      ? decoder.decode(bytes.subarray(from, to))
      : utf8Slice.call(bytes, from, to)
  }

  /** Moves `#end` to the start of the last unread block, and returns the block's end offset. */
  #locateBlock(): number {
    const bytes = this.#bytes
    const last = this.#end - 1
    const tag = last < this.#position ? fail() : bytes[last]!
    const to = last - (tag < uint16Tag ? 0 : tag === uint16Tag ? 2 : 4)
    if (to < this.#position) return fail()
    const length =
      tag < uint16Tag
        ? tag
        : tag === uint16Tag
          ? (bytes[to]! << 8) | bytes[to + 1]!
          : int32At(bytes, to) >>> 0
    if (length > to - this.#position) return fail()
    this.#end = to - length
    return to
  }

  #advance(size: number): number {
    const position = this.#position
    if (size > this.#end - position) return fail()
    this.#position = position + size
    return position
  }
}

/** One array for each length, reused by `asciiText`. */
const charCodeBuffers = Array.from({ length: loopReadBytesMax + 1 }, (_, length) =>
  Array.from({ length }, () => 0)
)

/** Returns `undefined` if a byte is not ASCII. */
const asciiText = (bytes: Uint8Array, from: number, to: number): string | undefined => {
  const codes = charCodeBuffers[to - from]!
  for (let i = 0; i < codes.length; i++) {
    const code = bytes[from + i]!
    if (code > 127) return undefined
    codes[i] = code
  }
  return String.fromCharCode.apply(String, codes)
}
