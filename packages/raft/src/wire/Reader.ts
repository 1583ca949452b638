/**
 * Decodes what a `Writer` wrote, and never throws. At the first error the reader sets `error`, skips to
 * the end, and returns zeros and empty values from then on. After reading, call `finish` or check `error`.
 *
 * The reader accepts only the canonical encoding of each value, so decoding and encoding again gives the
 * same bytes.
 */
import type { Malformed } from "./Malformed.ts"

/** A cache of recently decoded ASCII strings. Every message contains two of the same few node ids. */
let stringCache: ReadonlyArray<string> = []
const stringCacheCapacity = 16
const cachedStringMaxBytes = 256

export class Reader {
  error: string | undefined = undefined
  private readonly bytes: Uint8Array
  private offset = 0

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
  }

  get remaining(): number {
    return this.bytes.length - this.offset
  }

  fail(problem: string): void {
    this.error ??= problem
    this.offset = this.bytes.length
  }

  byte(): number {
    if (this.offset < this.bytes.length) return this.bytes[this.offset++]!
    this.fail("ends too early")
    return 0
  }

  /** Reads a byte that selects one of `count` alternatives, counted from 0. */
  enumIndex(count: number): number {
    const value = this.byte()
    if (value < count) return value
    this.fail("unknown choice")
    return 0
  }

  boolean(): boolean {
    return this.enumIndex(2) === 1
  }

  /** Reads an unsigned LEB128 integer: 7 bits per byte, lowest first, in at most 8 bytes. */
  varint(): number {
    let byte = this.byte()
    if (byte < 128) return byte
    let value = byte & 127
    for (let scale = 128; scale <= 2 ** 49; scale *= 128) {
      byte = this.byte()
      value += (byte & 127) * scale
      if (byte < 128) {
        if (byte === 0) this.fail("number is not in its shortest form")
        return this.checkSafeInteger(value)
      }
    }
    this.fail("number is above 2^53 - 1")
    return 0
  }

  /** Adds two numbers, and fails if the sum is not a safe integer. */
  checkedAdd(left: number, right: number): number {
    return this.checkSafeInteger(left + right)
  }

  /** Reads the length of a list. Fails if too few bytes remain for that many items. */
  listLength(itemMinBytes: number): number {
    const count = this.varint()
    if (count * itemMinBytes <= this.remaining) return count
    this.fail("ends too early")
    return 0
  }

  /** Reads a length and that many bytes. Returns a view, not a copy. */
  byteArray(): Uint8Array {
    const length = this.listLength(1)
    this.offset += length
    return this.bytes.subarray(this.offset - length, this.offset)
  }

  string(): string {
    const length = this.listLength(1)
    const end = this.offset + length
    const cached = stringCache.find((text) => this.nextBytesEqual(text, end))
    if (cached !== undefined) {
      this.offset = end
      return cached
    }
    let text = ""
    while (this.offset < end && this.error === undefined) {
      const byte = this.bytes[this.offset]!
      if (byte < 0x80) {
        this.offset++
        text += String.fromCharCode(byte)
      } else text += this.multiByteCharacter(end, text)
    }
    const isAscii = text.length === length
    if (this.error === undefined && isAscii && length <= cachedStringMaxBytes)
      stringCache = [text, ...stringCache.slice(0, stringCacheCapacity - 1)]
    return text
  }

  /** Returns `value`, or `Malformed` if reading failed or bytes are left over. */
  finish<A>(value: A): A | Malformed {
    if (this.remaining > 0) this.fail("goes on after its end")
    return this.error === undefined ? value : { _tag: "Malformed", problem: this.error }
  }

  /**
   * Whether the bytes up to `end` are those of `ascii`. Compares backwards, because node ids often share a
   * prefix.
   */
  private nextBytesEqual(ascii: string, end: number): boolean {
    if (ascii.length !== end - this.offset) return false
    for (let index = ascii.length - 1; index >= 0; index--)
      if (ascii.charCodeAt(index) !== this.bytes[this.offset + index]) return false
    return true
  }

  private checkSafeInteger(value: number): number {
    if (value <= Number.MAX_SAFE_INTEGER) return value
    this.fail("number is above 2^53 - 1")
    return 0
  }

  /**
   * Decodes one multi-byte character of a string that ends at `end`. `prefix` is the string so far. The
   * encoding is WTF-8: UTF-8 that also allows lone surrogates.
   */
  private multiByteCharacter(end: number, prefix: string): string {
    const leadByte = this.byte()
    const continuationBytes = leadByte >= 0xf0 ? 3 : leadByte >= 0xe0 ? 2 : 1
    const minimum = continuationBytes === 3 ? 0x1_0000 : continuationBytes === 2 ? 0x800 : 0x80
    let codePoint = leadByte & (0x3f >> continuationBytes)
    let isValid = leadByte >= 0xc0 && leadByte < 0xf8 && this.offset + continuationBytes <= end
    for (let i = 0; i < continuationBytes && isValid; i++) {
      const byte = this.byte()
      isValid = (byte & 0xc0) === 0x80
      codePoint = (codePoint << 6) | (byte & 0x3f)
    }
    // A surrogate pair encoded as two characters is not canonical: `Writer` encodes it as one.
    const isSplitPair =
      isLowSurrogate(codePoint) && isHighSurrogate(prefix.charCodeAt(prefix.length - 1))
    if (isValid && codePoint >= minimum && codePoint <= 0x10_ffff && !isSplitPair) {
      return String.fromCodePoint(codePoint)
    }
    this.fail("text is not UTF-8")
    return ""
  }
}

const isHighSurrogate = (unit: number): boolean => unit >= 0xd800 && unit < 0xdc00
const isLowSurrogate = (unit: number): boolean => unit >= 0xdc00 && unit < 0xe000
