/** Strict base64 with the standard alphabet and padding: each byte sequence has exactly one encoding. */

const alphabet = new TextEncoder().encode(
  "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
)
const padding = 0x3d // "="
const ascii = new TextDecoder()

const notADigit = 64
const digitByCharCode = new Uint8Array(128).fill(notADigit)
alphabet.forEach((charCode, digit) => {
  digitByCharCode[charCode] = digit
})

/** @category encoding */
export const encode = (bytes: Uint8Array): string => {
  const out = new Uint8Array(Math.ceil(bytes.length / 3) * 4)
  for (let at = 0, to = 0; at < bytes.length; at += 3, to += 4) {
    const bytesLeft = bytes.length - at
    const triple = (bytes[at]! << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at + 2] ?? 0)
    out[to] = alphabet[triple >>> 18]!
    out[to + 1] = alphabet[(triple >>> 12) & 63]!
    out[to + 2] = bytesLeft > 1 ? alphabet[(triple >>> 6) & 63]! : padding
    out[to + 3] = bytesLeft > 2 ? alphabet[triple & 63]! : padding
  }
  return ascii.decode(out)
}

/** Returns undefined unless `text` is exactly what `encode` produces for some bytes. @category decoding */
export const decode = (text: string): Uint8Array | undefined => {
  if (text.length % 4 !== 0) return undefined
  const paddingLength = text.endsWith("==") ? 2 : text.endsWith("=") ? 1 : 0
  const out = new Uint8Array((text.length / 4) * 3 - paddingLength)
  const end = text.length - paddingLength
  let bitBuffer = 0
  for (let at = 0, to = 0; at < end; at += 1) {
    const digit = digitByCharCode[text.charCodeAt(at)] ?? notADigit
    if (digit === notADigit) return undefined
    bitBuffer = ((bitBuffer << 6) | digit) & 0xffffff
    if (at % 4 === 0) continue
    // The second, third and fourth digit of a group each complete a byte, and leave 4, 2 and 0 bits over.
    // `out` keeps only the lowest 8 bits of the value.
    out[to] = bitBuffer >>> (6 - 2 * (at % 4))
    to += 1
  }
  // The unused bits must be zero. Otherwise two strings would decode to the same bytes.
  const unusedMask = paddingLength === 2 ? 0xf : paddingLength === 1 ? 0x3 : 0
  return (bitBuffer & unusedMask) === 0 ? out : undefined
}
