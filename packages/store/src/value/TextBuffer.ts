/**
 * A reusable buffer of UTF-16 code units, into which `Canonical` writes JSON.
 *
 * Concatenating small strings makes V8 build a rope, which costs more than the rest of
 * serialization. Most callers need only the size and a hash, so they never create the string.
 */
import { extraBytes, isEscaped } from "./Text.ts"

const initialUnits = 2 ** 14
const retainedUnitsMax = 2 ** 20
const pieceUnits = 4096
const quote = 0x22
const zero = 0x30
const colon = 0x3a
const billion = 1e9

/** A string of at least this length takes the path of `putPlainLong`, if it fits into `scratch`. */
const longLengthMin = 64
const utf8 = new TextEncoder()
const scratch = new Uint8Array(16 * 1024)
const scratchWords = new Int32Array(scratch.buffer)

/** @category models */
export interface TextBuffer {
  units: Uint16Array
  length: number
  /** The UTF-8 size of the contents, minus `length`. */
  extraUtf8Bytes: number
}

/** @category constructors */
export const make = (): TextBuffer => ({
  units: new Uint16Array(initialUnits),
  length: 0,
  extraUtf8Bytes: 0
})

/** Empties the buffer, and releases its memory if it has grown unusually large. @category combinators */
export const clear = (buffer: TextBuffer): void => {
  buffer.length = 0
  buffer.extraUtf8Bytes = 0
  if (buffer.units.length > retainedUnitsMax) buffer.units = make().units
}

/** Appends one ASCII character. @category combinators */
export const putUnit = (buffer: TextBuffer, unit: number): void => {
  if (buffer.length === buffer.units.length) grow(buffer, 1)
  buffer.units[buffer.length] = unit
  buffer.length += 1
}

/** Appends an ASCII string. @category combinators */
export const putAscii = (buffer: TextBuffer, text: string): void => {
  if (buffer.length + text.length > buffer.units.length) grow(buffer, text.length)
  const { length, units } = buffer
  for (let at = 0; at < text.length; at += 1) units[length + at] = text.charCodeAt(at)
  buffer.length = length + text.length
}

/** Appends `"name":`, for a name that is ASCII and needs no escaping. @category combinators */
export const putName = (buffer: TextBuffer, name: string): void => {
  if (buffer.length + name.length + 3 > buffer.units.length) grow(buffer, name.length + 3)
  let { length } = buffer
  const { units } = buffer
  units[length++] = quote
  for (let at = 0; at < name.length; at += 1) units[length++] = name.charCodeAt(at)
  units[length++] = quote
  units[length++] = colon
  buffer.length = length
}

/** Appends a finite number. Most are natural, as times are, and their digits need no string. @category combinators */
export const putNumber = (buffer: TextBuffer, value: number): void => {
  if (value < 0 || !Number.isSafeInteger(value)) return putAscii(buffer, String(value))
  if (value < billion) return putDigits(buffer, value, 1)
  const low = value % billion
  putDigits(buffer, (value - low) / billion, 1)
  putDigits(buffer, low, 9)
}

/** `value` must be below a billion, so that it is divided as an integer. */
const putDigits = (buffer: TextBuffer, value: number, digitsMin: number): void => {
  let digits = 1
  for (let power = 10; power <= value || digits < digitsMin; power *= 10) digits += 1
  if (buffer.length + digits > buffer.units.length) grow(buffer, digits)
  const { length, units } = buffer
  for (let at = digits - 1, rest = value | 0; at >= 0; at -= 1, rest = (rest / 10) | 0)
    units[length + at] = zero + (rest % 10)
  buffer.length = length + digits
}

/**
 * Appends a JSON string literal. If `text` has a lone surrogate, returns false; discard the contents then.
 *
 * @category combinators
 */
export const putQuoted = (buffer: TextBuffer, text: string): boolean => {
  if (buffer.length + text.length + 2 > buffer.units.length) grow(buffer, text.length + 2)
  const { length, units } = buffer
  units[length] = quote
  const isLong = text.length >= longLengthMin && text.length <= scratch.length
  const isPlain = isLong ? putPlainLong(buffer, text) : putPlain(buffer, text)
  if (!isPlain) {
    if (!text.isWellFormed()) return false
    putEscaped(buffer, JSON.stringify(text))
    return true
  }
  units[length + 1 + text.length] = quote
  buffer.length = length + text.length + 2
  return true
}

/** Copies `text` after the opening quote. Returns false unless it is ASCII that needs no escaping. */
const putPlain = ({ length, units }: TextBuffer, text: string): boolean => {
  for (let at = 0; at < text.length; at += 1) {
    const unit = text.charCodeAt(at)
    if (unit > 0x7e || isEscaped(unit)) return false
    units[length + 1 + at] = unit
  }
  return true
}

/** Like `putPlain`, for long strings, where `encodeInto` is faster than `charCodeAt`. */
const putPlainLong = ({ length, units }: TextBuffer, text: string): boolean => {
  const size = text.length
  const { read, written } = utf8.encodeInto(text, scratch)
  // Check both counts: a prefix of a non-ASCII string can also fill `scratch` with exactly `size` bytes.
  if (read !== size || written !== size) return false
  const wholeWords = size >>> 2
  let escapes = 0
  for (let at = 0; at < wholeWords; at += 1) {
    const word = scratchWords[at]!
    // Tests four ASCII bytes at once. A subtraction sets the high bit of a byte that is a control character,
    // a quote or a backslash.
    escapes |=
      (word - 0x20202020) | ((word ^ 0x22222222) - 0x01010101) | ((word ^ 0x5c5c5c5c) - 0x01010101)
  }
  if ((escapes & 0x80808080) !== 0) return false
  for (let at = 4 * wholeWords; at < size; at += 1) if (isEscaped(scratch[at]!)) return false
  units.set(scratch.subarray(0, size), length + 1)
  return true
}

/** @category getters */
export const textOf = ({ length, units }: TextBuffer): string => {
  let text = ""
  // Convert in pieces, because the number of arguments of a call is limited.
  for (let at = 0; at < length; at += pieceUnits)
    text += textOfPiece(units.subarray(at, Math.min(at + pieceUnits, length)))
  return text
}

const textOfPiece = (units: Uint16Array) => String.fromCharCode.apply(null, units as never)

/** Appends `text`, which is already a JSON string literal. */
const putEscaped = (buffer: TextBuffer, text: string): void => {
  if (buffer.length + text.length > buffer.units.length) grow(buffer, text.length)
  for (let at = 0; at < text.length; at += 1) {
    const unit = text.charCodeAt(at)
    buffer.units[buffer.length + at] = unit
    buffer.extraUtf8Bytes += extraBytes(unit)
  }
  buffer.length += text.length
}

const grow = (buffer: TextBuffer, addedUnits: number) => {
  const units = new Uint16Array(2 * (buffer.length + addedUnits))
  units.set(buffer.units.subarray(0, buffer.length))
  buffer.units = units
}
