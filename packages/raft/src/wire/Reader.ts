/**
 * Decodes what a `Writer` wrote, and never throws. At the first error the reader sets `problem`, skips to
 * the end, and returns zeros and empty values from then on. Check `problem` after reading.
 *
 * The reader accepts only the canonical encoding of each value, so decoding and encoding again gives the
 * same bytes.
 */
import type { Malformed } from "./Malformed.ts"

/** A cache of recently decoded ASCII strings. Every message contains two of the same few node ids. */
let recentTexts: ReadonlyArray<string> = []
const recentMax = 16
const recentMaxBytes = 256

export class Reader {
  problem: string | undefined = undefined
  private readonly bytes: Uint8Array
  private at = 0

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
  }

  get remaining(): number {
    return this.bytes.length - this.at
  }

  fail(problem: string): void {
    this.problem ??= problem
    this.at = this.bytes.length
  }

  byte(): number {
    if (this.at < this.bytes.length) return this.bytes[this.at++]!
    this.fail("ends too early")
    return 0
  }

  /** Reads a byte that selects one of `end` alternatives, counted from 0. */
  choice(end: number): number {
    const value = this.byte()
    if (value < end) return value
    this.fail("unknown choice")
    return 0
  }

  flag(): boolean {
    return this.choice(2) === 1
  }

  number(): number {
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
  sum(left: number, right: number): number {
    return this.checkSafeInteger(left + right)
  }

  /**
   * Reads the length of a list whose items take at least `minimum` bytes each. Fails if too few bytes remain.
   */
  count(minimum: number): number {
    const count = this.number()
    if (count * minimum <= this.remaining) return count
    this.fail("ends too early")
    return 0
  }

  /** Reads a length and that many bytes. Returns a view, not a copy. */
  data(): Uint8Array {
    const length = this.count(1)
    this.at += length
    return this.bytes.subarray(this.at - length, this.at)
  }

  text(): string {
    const end = this.count(1) + this.at
    const known = recentTexts.find((text) => this.nextBytesEqual(text, end))
    if (known !== undefined) {
      this.at = end
      return known
    }
    const length = end - this.at
    let text = ""
    while (this.at < end && this.problem === undefined) {
      const byte = this.bytes[this.at]!
      if (byte < 0x80) {
        this.at++
        text += String.fromCharCode(byte)
      } else text += this.multiByteCharacter(end, text)
    }
    if (this.problem === undefined && text.length === length && length <= recentMaxBytes)
      recentTexts = [text, ...recentTexts.slice(0, recentMax - 1)]
    return text
  }

  /** Returns `value`, or `Malformed` if reading failed or bytes are left over. */
  finish<A>(value: A): A | Malformed {
    if (this.remaining > 0) this.fail("goes on after its end")
    return this.problem === undefined ? value : { _tag: "Malformed", problem: this.problem }
  }

  /**
   * Whether the bytes up to `end` are those of `ascii`. Compares backwards, because node ids often share a
   * prefix.
   */
  private nextBytesEqual(ascii: string, end: number): boolean {
    if (ascii.length !== end - this.at) return false
    for (let at = ascii.length - 1; at >= 0; at--)
      if (ascii.charCodeAt(at) !== this.bytes[this.at + at]) return false
    return true
  }

  private checkSafeInteger(value: number): number {
    if (value <= Number.MAX_SAFE_INTEGER) return value
    this.fail("number is above 2^53 - 1")
    return 0
  }

  /** Decodes one multi-byte character of a string that ends at `end`. `before` is the string so far. */
  private multiByteCharacter(end: number, before: string): string {
    const head = this.byte()
    const continuationBytes = head >= 0xf0 ? 3 : head >= 0xe0 ? 2 : 1
    const minimum = continuationBytes === 3 ? 0x1_0000 : continuationBytes === 2 ? 0x800 : 0x80
    let point = head & (0x3f >> continuationBytes)
    let isValid = head >= 0xc0 && head < 0xf8 && this.at + continuationBytes <= end
    for (let i = 0; i < continuationBytes && isValid; i++) {
      const byte = this.byte()
      isValid = (byte & 0xc0) === 0x80
      point = (point << 6) | (byte & 0x3f)
    }
    // A surrogate pair encoded as two characters is not canonical: `Writer` encodes it as one.
    const isSplit = isLowSurrogate(point) && isHighSurrogate(before.charCodeAt(before.length - 1))
    if (isValid && point >= minimum && point <= 0x10_ffff && !isSplit) {
      return String.fromCodePoint(point)
    }
    this.fail("text is not UTF-8")
    return ""
  }
}

const isHighSurrogate = (unit: number): boolean => unit >= 0xd800 && unit < 0xdc00
const isLowSurrogate = (unit: number): boolean => unit >= 0xdc00 && unit < 0xe000
