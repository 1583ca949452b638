/** Turns a key of any length and characters into a part of a document's id. The result is a stored format. */
import * as Base64 from "@distri/store/value/Base64"
import * as Sha256 from "./sha256.ts"

const encoder = new TextEncoder()

/** 22 characters of SHA-256, so that no caller can choose a key that shares the document of another. */
export const keyDigest = (...parts: ReadonlyArray<string | number | null>): string => {
  const hash = Sha256.make()
  // JSON separates the parts, and escapes the lone surrogates that UTF-8 would replace.
  hash.update(encoder.encode(JSON.stringify(parts)))
  return Base64.encode(hash.digest()).slice(0, 22)
}
