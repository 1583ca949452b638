/** Strict base64 with the standard alphabet and padding: each byte sequence has exactly one encoding. */
import * as Base64 from "effect/encoding/Base64"
import * as Result from "effect/Result"

/** @category encoding */
export const encode: (bytes: Uint8Array) => string = Base64.encode

/** Returns undefined unless `text` is exactly what `encode` produces for some bytes. @category decoding */
export const decode = (text: string): Uint8Array | undefined => {
  const bytes = Result.getOrUndefined(Base64.decode(text))
  // Effect skips line breaks, and ignores the unused bits of the last digit.
  return bytes !== undefined && encode(bytes) === text ? bytes : undefined
}
