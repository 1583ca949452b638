/// <reference lib="es2024.string" />
/**
 * Measures and validates strings. The results decide which commands a node accepts, so they must be the same
 * in every release and runtime. The checks are written as loops, because ST5 forbids regular expressions.
 */

/** The UTF-8 size of `text`, which must have no lone surrogates. @category getters */
export const utf8Bytes = (text: string): number => {
  let bytes = text.length
  for (let at = 0; at < text.length; at += 1) bytes += extraBytes(text.charCodeAt(at))
  return bytes
}

/** The UTF-8 size of a code unit, minus one. @category getters */
export const extraBytes = (unit: number): number =>
  // A surrogate pair takes four bytes, so each half counts as two.
  unit < 0x80 ? 0 : unit < 0x800 || isSurrogate(unit) ? 1 : 2

/** Whether JSON would escape any character of `text`, which must be well-formed. @category predicates */
export const needsEscape = (text: string): boolean => {
  for (let at = 0; at < text.length; at += 1) if (isEscaped(text.charCodeAt(at))) return true
  return false
}

/** Whether JSON escapes this code unit. @category predicates */
export const isEscaped = (unit: number): boolean =>
  unit < 0x20 || unit === quote || unit === backslash

/**
 * Whether `text` is a valid id, idempotency key or caller name: well-formed, and 1 to 128 bytes.
 *
 * @category predicates
 */
export const isId = (text: unknown): text is string => {
  if (typeof text !== "string" || text.length === 0 || text.length > idMaxBytes) return false
  return isAscii(text) || (text.isWellFormed() && utf8Bytes(text) <= idMaxBytes)
}

/** Whether `text` is a valid collection or index name: `[A-Za-z][A-Za-z0-9_-]{0,63}`. @category predicates */
export const isName = (text: unknown): text is string => {
  if (typeof text !== "string" || text.length === 0 || text.length > nameMaxLength) return false
  if (!isLetter(text.charCodeAt(0))) return false
  for (let at = 1; at < text.length; at += 1) {
    const unit = text.charCodeAt(at)
    if (!isLetter(unit) && !isDigit(unit) && unit !== hyphen && unit !== underscore) return false
  }
  return true
}

/** @category predicates */
export const isAscii = (text: string): boolean => {
  for (let at = 0; at < text.length; at += 1) if (text.charCodeAt(at) > 0x7f) return false
  return true
}

const idMaxBytes = 128
const nameMaxLength = 64
const quote = 0x22
const backslash = 0x5c
const hyphen = 0x2d
const underscore = 0x5f

const isSurrogate = (unit: number) => unit >= 0xd800 && unit < 0xe000
const isLetter = (unit: number) => (unit >= 0x41 && unit <= 0x5a) || (unit >= 0x61 && unit <= 0x7a)
const isDigit = (unit: number) => unit >= 0x30 && unit <= 0x39
