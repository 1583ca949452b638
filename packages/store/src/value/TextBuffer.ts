/**
 * A reusable buffer of UTF-16 code units, into which `Canonical` writes JSON.
 *
 * Concatenating small strings builds a rope, which costs more than the rest of serialization. Most callers
 * need only the size and fingerprint, so they never create the string.
 */
import { extraBytes, isEscaped, isWellFormed } from "./Text.ts"

/** @category models */
export interface TextBuffer {
  units: Uint16Array
  length: number
  /** The UTF-8 size of the contents, minus `length`. */
  extra: number
}

/** @category constructors */
export const make = (): TextBuffer => ({
  units: new Uint16Array(keptMax / 64),
  length: 0,
  extra: 0
})

/** Empties the buffer, and releases its memory if it has grown unusually large. @category combinators */
export const clear = (to: TextBuffer): void => {
  to.length = 0
  to.extra = 0
  if (to.units.length > keptMax) to.units = make().units
}

/** Appends one ASCII character. @category combinators */
export const putUnit = (to: TextBuffer, unit: number): void => {
  if (to.length === to.units.length) grow(to, 1)
  to.units[to.length] = unit
  to.length += 1
}

/** Appends an ASCII string. @category combinators */
export const putAscii = (to: TextBuffer, text: string): void => {
  if (to.length + text.length > to.units.length) grow(to, text.length)
  const { length, units } = to
  for (let at = 0; at < text.length; at += 1) units[length + at] = text.charCodeAt(at)
  to.length = length + text.length
}

/**
 * Appends a JSON string literal. If `text` has a lone surrogate, returns false; discard the contents then.
 *
 * @category combinators
 */
export const putQuoted = (to: TextBuffer, text: string): boolean => {
  if (to.length + text.length + 2 > to.units.length) grow(to, text.length + 2)
  const { length, units } = to
  units[length] = quote
  const isLong = text.length >= longMin && text.length <= bytes.length
  const isPlain = isLong ? putLong(to, text) : putPlain(to, text)
  if (!isPlain) return isWellFormed(text) && putEscaped(to, JSON.stringify(text))
  units[length + 1 + text.length] = quote
  to.length = length + text.length + 2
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
const putLong = ({ length, units }: TextBuffer, text: string): boolean => {
  const size = text.length
  const { read, written } = utf8.encodeInto(text, bytes)
  // Check both counts: a prefix of a non-ASCII string can also fill `bytes` with exactly `size` bytes.
  if (read !== size || written !== size) return false
  for (let at = 0; at < size; at += 1) {
    const unit = bytes[at]!
    if (isEscaped(unit)) return false
    units[length + 1 + at] = unit
  }
  return true
}

const longMin = 64
const utf8 = new TextEncoder()
const bytes = new Uint8Array(16 * 1024)

/** @category getters */
export const textOf = ({ length, units }: TextBuffer): string => {
  let text = ""
  // Convert in pieces, because the number of arguments of a call is limited.
  for (let at = 0; at < length; at += pieceUnits)
    text += textOfPiece(units.subarray(at, Math.min(at + pieceUnits, length)))
  return text
}

const textOfPiece = (units: Uint16Array) => String.fromCharCode.apply(null, units as never)

const keptMax = 2 ** 20
const pieceUnits = 4096
const quote = 0x22

const putEscaped = (to: TextBuffer, text: string): boolean => {
  if (to.length + text.length > to.units.length) grow(to, text.length)
  for (let at = 0; at < text.length; at += 1) {
    const unit = text.charCodeAt(at)
    to.units[to.length + at] = unit
    to.extra += extraBytes(unit)
  }
  to.length += text.length
  return true
}

const grow = (to: TextBuffer, by: number) => {
  const units = new Uint16Array(2 * (to.length + by))
  units.set(to.units.subarray(0, to.length))
  to.units = units
}
