/**
 * Encodes the primitives of Raft's wire and log formats. The bytes are stored, so they must not change.
 * Each value has exactly one encoding.
 *
 * - varint (LEB128): seven bits per byte, lowest first. The high bit is set if more bytes follow.
 * - string: length in bytes, then UTF-8. A lone surrogate is encoded like any other three-byte code point, so
 *   that every string round-trips (WTF-8).
 * - byteArray: length, then the bytes.
 */
import { invariant } from "../invariant.ts"
import { Slab } from "./Slab.ts"

/** Writers take their buffers from larger, shared ones. */
const slab = new Slab()

/** 53 bits, at seven per byte. */
const varintMaxBytes = 8

export class Writer {
  private bytes: Uint8Array<ArrayBuffer>
  private length = 0

  /** If `initialCapacity` is too small, the buffer grows, which only costs time. */
  constructor(initialCapacity: number) {
    this.bytes = slab.allocate(initialCapacity)
  }

  byte(value: number): void {
    if (this.length === this.bytes.length) this.grow(1)
    this.bytes[this.length++] = value
  }

  boolean(value: boolean): void {
    this.byte(value ? 1 : 0)
  }

  /** An integer from 0 to 2^53 - 1. */
  varint(value: number): void {
    invariant(
      Number.isSafeInteger(value) && value >= 0,
      "a varint is an integer from 0 to 2^53 - 1"
    )
    if (this.length + varintMaxBytes > this.bytes.length) this.grow(varintMaxBytes)
    const bytes = this.bytes
    let length = this.length
    // Large values are divided instead of shifted, because bitwise operators use only the lowest 32 bits.
    while (value >= 0x1000_0000) {
      bytes[length++] = (value % 128) | 128
      value = Math.floor(value / 128)
    }
    while (value >= 128) {
      bytes[length++] = (value & 127) | 128
      value >>>= 7
    }
    bytes[length++] = value
    this.length = length
  }

  byteArray(data: Uint8Array): void {
    this.varint(data.length)
    if (this.length + data.length > this.bytes.length) this.grow(data.length)
    this.bytes.set(data, this.length)
    this.length += data.length
  }

  string(text: string): void {
    const byteLength = utf8Length(text)
    this.varint(byteLength)
    if (this.length + byteLength > this.bytes.length) this.grow(byteLength)
    const bytes = this.bytes
    let length = this.length
    for (let index = 0; index < text.length; index++) {
      const unit = text.charCodeAt(index)
      if (unit < 0x80) bytes[length++] = unit
      else if (unit < 0x800) {
        bytes[length++] = 0xc0 | (unit >> 6)
        bytes[length++] = 0x80 | (unit & 63)
      } else {
        const codePoint = text.codePointAt(index)!
        if (codePoint > 0xffff) {
          index++
          bytes[length++] = 0xf0 | (codePoint >> 18)
          bytes[length++] = 0x80 | ((codePoint >> 12) & 63)
        } else bytes[length++] = 0xe0 | (codePoint >> 12)
        bytes[length++] = 0x80 | ((codePoint >> 6) & 63)
        bytes[length++] = 0x80 | (codePoint & 63)
      }
    }
    this.length = length
  }

  /** A view of what was written. Do not use the writer afterwards. */
  finish(): Uint8Array {
    return this.bytes.subarray(0, this.length)
  }

  private grow(extraBytes: number): void {
    const larger = new Uint8Array(Math.max(2 * this.bytes.length, this.length + extraBytes, 32))
    larger.set(this.bytes.subarray(0, this.length))
    this.bytes = larger
  }
}

const utf8Length = (text: string): number => {
  // Starts with one byte per code unit; the loop adds the further bytes.
  let byteLength = text.length
  for (let index = 0; index < text.length; index++) {
    const unit = text.charCodeAt(index)
    if (unit >= 0x80) byteLength += unit < 0x800 ? 1 : 2
    // A surrogate pair takes four bytes: one per unit, and the two just added. Skip its second unit.
    if (unit >= 0xd800 && text.codePointAt(index)! > 0xffff) index++
  }
  return byteLength
}
