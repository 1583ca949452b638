/** Parses decimal numbers, and tells whether a double holds all of their digits. */

/** Unlike `Number`, rejects `0x10`, `Infinity` and blank text. */
export const parseFiniteNumber = (text: string): number | undefined =>
  /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i.test(text) && Number.isFinite(Number(text))
    ? Number(text)
    : undefined

/** Returns undefined if digits would be lost. */
export const parseExactNumber = (text: string): number | undefined => {
  const number = parseFiniteNumber(text)
  return number !== undefined && keepsDigits(number, text) ? number : undefined
}

/**
 * Whether `number` prints with the digits of `text`. A fraction may also be a double that was printed with
 * more digits than it needs, as in 0.10000000000000001.
 */
export const keepsDigits = (number: number, text: string): boolean => {
  const digits = significantDigits(text)
  if (significantDigits(String(number)) === digits) return true
  const mayBeLongForm = /[.,]\d*[1-9]/.test(text) && digits.length <= precisionMax
  return mayBeLongForm && significantDigits(number.toPrecision(digits.length)) === digits
}

/** The limit of `toPrecision`. */
const precisionMax = 100

const significantDigits = (text: string) =>
  text
    .replace(/e.*/i, "")
    .replaceAll(/\D/g, "")
    // The lookbehind keeps a long run of zeros from taking quadratic time.
    .replaceAll(/^0+|(?<!0)0+$/g, "")
